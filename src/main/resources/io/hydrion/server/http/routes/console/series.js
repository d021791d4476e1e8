// A time series: its metadata, and a chart of a span that ends with its last sample.
import {call, toMap} from './api.js';
import {preview} from './bytes.js';
import {Chart} from './chart.js';
import {count, dateTime, exactDuration} from './format.js';
import {useLoadInPlace, useState} from './hooks.js';
import {Empty, Facts, html, Loaded, Select} from './ui.js';

// More samples than this are aggregated by the server.
const POINTS = 600;
const SPANS = {'All': Infinity, 'Last week': 7 * 86400e3, 'Last day': 86400e3, 'Last hour': 3600e3};
const AGGREGATORS = ['avg', 'min', 'max', 'sum', 'count', 'p50', 'p99'];
const BUCKETS = [1, 10, 100, 1e3, 5e3, 15e3, 60e3, 120e3, 300e3, 900e3, 3600e3, 6 * 3600e3, 86400e3];

const number = value => (value == null ? '–' : value.toLocaleString('en', {maximumSignificantDigits: 6}));
const bucketOf = span => BUCKETS.find(millis => span / millis <= POINTS) ?? Math.ceil(span / POINTS);

async function read(name, span, aggregator, options) {
  const info = toMap(await call(['TS.INFO', name], options));
  const last = Number(info.lastTimestamp);
  const from = span === Infinity ? BigInt(info.firstTimestamp) : BigInt(Math.max(0, last - span));
  let samples = await call(['TS.RANGE', name, from, '+', 'COUNT', POINTS + 1], options);
  const bucket = samples.length > POINTS ? bucketOf(last - Number(samples[0][0])) : 0;
  if (bucket) {
    samples = await call(['TS.RANGE', name, from, '+', 'COUNT', 2 * POINTS, 'AGGREGATION', aggregator, bucket], options);
  }
  const values = samples.map(([, value]) => (Number.isFinite(Number(value)) ? Number(value) : null));
  return {info, bucket, x: samples.map(([time]) => Number(time)), series: [{name: bucket ? aggregator : 'value', values}]};
}

function facts({totalSamples, firstTimestamp, lastTimestamp, retentionTime, duplicatePolicy, labels, sourceKey, rules}) {
  return {
    Samples: count(totalSamples),
    ...(totalSamples > 0 && {First: dateTime(Number(firstTimestamp)), Last: dateTime(Number(lastTimestamp))}),
    Retention: retentionTime > 0 ? exactDuration(retentionTime) : 'unlimited',
    Duplicates: duplicatePolicy,
    ...(labels.length > 0 && {Labels: preview(labels.map(pair => pair.join('=')).join(' '), 500)}),
    ...(sourceKey != null && {'Compaction of': preview(sourceKey)}),
    ...(rules.length > 0 && {Rules: preview(rules.map(([key, millis, how]) => `${how.toLowerCase()} every ${exactDuration(millis)} to ${key}`).join('; '), 500)}),
  };
}

export function SeriesValue({store, name}) {
  const [span, setSpan] = useState('All');
  const [aggregator, setAggregator] = useState('avg');
  const content = useLoadInPlace(({signal}) => read(name, SPANS[span], aggregator, {store, signal}), [span, aggregator]);
  return html`<${Loaded} from=${content} needs="+ts.info +ts.range">${({info, bucket, x, series}) => html`
    <${Facts} facts=${facts(info)} />
    ${x.length === 0 ? html`<${Empty} title="No samples">TS.ADD adds one.<//>` : html`
      <div class="toolbar">
        ${Object.keys(SPANS).map(label => html`
          <button class=${label === span ? 'primary' : ''} aria-pressed=${label === span} onClick=${() => setSpan(label)}>${label}</button>`)}
        <span class="wide" role="status">${bucket ? `${series[0].name} of ${exactDuration(bucket)}` : 'Every sample'}</span>
        ${bucket > 0 && html`<${Select} label="Aggregator" value=${aggregator} options=${AGGREGATORS.map(each => [each, each])} onChange=${setAggregator} />`}
      </div>
      <${Chart} key=${x.length === 1} x=${x} series=${series} format=${number} isFitted isDiscrete=${x.length === 1} height=${260} />`}`}
  <//>`;
}
