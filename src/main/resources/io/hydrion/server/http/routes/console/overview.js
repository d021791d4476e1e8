// The overview: health warnings and charts.
import {call, infoFields, onNode, toMap} from './api.js';
import {Chart} from './chart.js';
import {compact, count, duration, nanos, percent, size} from './format.js';
import {useLoad} from './hooks.js';
import {Card, Empty, html, Loaded, NodePicker, Page, Stat, Tabs} from './ui.js';
import {Warnings} from './warnings.js';

const POLL_MILLIS = 2000;
const SAMPLES_MAX = 1800;
const POINTS_MAX = 150;
const COUNTS = ['millis', 'commands', 'monitoring', 'hits', 'misses', 'evicted', 'expired', 'errors'];
const MONITORING_USUAL = 50; // commands per second, more than a dozen consoles send
const RANGES = {5: '5 min', 15: '15 min', 60: '1 hour'};
const MEMORY_PARTS = ['keys', 'replication', 'clients', 'queries', 'events', 'other'];

const mapColumns = (columns, change) => Object.fromEntries(Object.entries(columns).map(([name, values]) => [name, change(values, name)]));

async function loadHistory(node, {signal, previous}) {
  const added = toMap(await call(onNode(node, ['INFO.HISTORY', 'SINCE', previous?.time.at(-1) ?? 0]), {signal}));
  return mapColumns(added, (values, name) => [...(previous?.[name] ?? []), ...values].slice(-SAMPLES_MAX));
}

/** Fewer points for a chart: counts are added, and gauges and latencies keep their maximum. */
function thinned(history) {
  const width = POLL_MILLIS * Math.ceil(history.time.length / POINTS_MAX);
  const groups = [...Map.groupBy(history.time.keys(), at => Math.floor(history.time[at] / width)).values()];
  return mapColumns(history, (values, name) => groups.map(group => {
    const known = group.map(at => values[at]).filter(value => value !== null);
    return known.length === 0 ? null : COUNTS.includes(name) ? known.reduce((a, b) => a + b) : Math.max(...known);
  }));
}

function Figures({history, minutes, processBytes}) {
  if (history.time.length < 2) {
    return html`<${Card}><${Empty} title="The server has just started">Its first figures come in a few seconds.<//><//>`;
  }
  const first = history.time.findIndex(time => time >= history.time.at(-1) - minutes * 60_000);
  const shown = thinned(mapColumns(history, values => values.slice(first)));
  const rate = name => shown[name].map((value, at) => (1000 * value) / shown.millis[at]);
  const hitRate = shown.hits.map((hits, at) => (hits + shown.misses[at] ? hits / (hits + shown.misses[at]) : null));
  const monitoring = rate('monitoring').some(value => value > MONITORING_USUAL) && {monitoring: rate('monitoring')};
  const now = mapColumns(history, values => values.at(-1));
  const rateNow = name => compact((1000 * now[name]) / now.millis);
  const used = MEMORY_PARTS.reduce((sum, part) => sum + now[`memory_${part}`], 0);
  const chart = (title, format, series, options) => html`
    <${Card} title=${title}>
      <${Chart} x=${shown.time} format=${format} series=${Object.entries(series).map(([name, values]) => ({name, values}))} ...${options} />
    <//>`;
  return html`
    <div class="stats">
      <${Stat} label="Operations" value="${rateNow('commands')}/s" note="${count(now.clients)} connected" />
      <${Stat} label="Hit rate" value=${percent(now.hits / (now.hits + now.misses))} note="${rateNow('misses')} misses/s" />
      <${Stat} label="Latency, p99" value=${nanos(now.p99_ns)} note="median ${nanos(now.p50_ns)}" />
      <${Stat} label="Memory in use" value=${size(used)} note=${now.memory_limit > 0 && `${percent(now.memory_charged / now.memory_limit)} of ${size(now.memory_limit)}`} />
      <${Stat} label="Process memory" value=${size(processBytes)} note="including the JVM" />
      <${Stat} label="Keys" value=${compact(now.keys)} note="${rateNow('evicted')} evicted/s" />
    </div>
    <div class="grid">
      ${chart('Operations per second', compact, {commands: rate('commands'), errors: rate('errors'), ...monitoring})}
      ${chart('Hit rate', percent, {'reads that found their key': hitRate}, {top: 1})}
      ${chart('Latency', nanos, {median: shown.p50_ns, p99: shown.p99_ns})}
      ${chart('Memory by part', size, Object.fromEntries(MEMORY_PARTS.map(part => [part, shown[`memory_${part}`]])), {isStacked: true, isBytes: true})}
      ${chart('Keys removed per second', compact, {evicted: rate('evicted'), expired: rate('expired')})}
      ${shown.lag_bytes.some(lag => lag !== null)
        ? chart('Replication lag', size, {'slowest replica': shown.lag_bytes}, {isBytes: true})
        : html`<${Card} title="Replication lag"><${Empty} title="No replicas">No replica follows this server.<//><//>`}
    </div>`;
}

export function Overview({route: {node, minutes}}) {
  const range = Object.hasOwn(RANGES, minutes) ? minutes : '60';
  const history = useLoad(options => loadHistory(node, options), [node], POLL_MILLIS);
  const {data: info} = useLoad(async ({signal}) => infoFields(await call(onNode(node, ['INFO', 'server', 'replication', 'memory']), {signal})), [node], 5000);
  const about = info
    ? `Hydrion ${info.hydrion_version} · ${{master: 'primary', slave: 'replica'}[info.role] ?? info.role} on port ${info.tcp_port} · up ${duration(1000 * info.uptime_in_seconds)}`
    : 'Is it healthy?';
  return html`
    <${Page} title="Overview" about=${about} tools=${html`<${NodePicker} node=${node} /><${Tabs} name="minutes" value=${range} options=${RANGES} />`}>
      <${Warnings} node=${node} />
      <${Loaded} from=${history} needs="+info.history">${data => html`<${Figures} history=${data} minutes=${range} processBytes=${info?.used_memory_rss} />`}<//>
    <//>`;
}
