// The stores view: memory limits, hit rates and hot keys.
import {all, call, infoFields, onNode, orElse, pairs, pipeline, toMap} from './api.js';
import {escaped, preview} from './bytes.js';
import {Chart} from './chart.js';
import {ask} from './dialog.js';
import {count, duration, nanos, percent, size} from './format.js';
import {go, link, linkWith, useAction, useLoad} from './hooks.js';
import {Badge, Card, Empty, Facts, html, Loaded, Meter, NodePicker, Page, Problem, Table} from './ui.js';
import {SLOTS, useWalk, WALK_NEEDS} from './walk.js';

const SAMPLE_SECONDS = 5;
const TOP = 10;
const POLICIES = [
  'auto', 'allkeys-adaptive', 'allkeys-lru', 'allkeys-lfu', 'allkeys-random', 'volatile-lru', 'volatile-lfu', 'volatile-random', 'volatile-ttl',
  'allkeys-lrm', 'volatile-lrm',
  'noeviction', 'fifo', 'ttl', 'session',
];

const hasDisk = store => store.engine !== 'memory';
const parameterOf = store => (store.number ? store.name : '');
const keyLink = (store, name) => html`<a href=${link({view: 'keys', store, key: escaped(name)})}>${preview(name, 80)}</a>`;

const usage = (used, limit) => html`
  <div class="usage">${size(used)} <small>${limit ? `of ${size(limit)}` : 'no limit'}</small>${limit > 0 && html`<${Meter} share=${Number(used) / Number(limit)} />`}</div>`;

/** Database 0 counts nothing of its own until it has options. It gets what the server has counted besides the other stores. */
function asRest(store, list, info) {
  const rest = (total, field) => Math.max(0, list.reduce((left, other) => (other === store ? left : left - other[field]), +total));
  return {
    ...store, isRest: true, serverLimit: +info.maxmemory_effective || 0,
    rejected_writes: +(info.errorstat_OOM?.split('=')[1] ?? 0),
    hits: rest(info.keyspace_hits, 'hits'), misses: rest(info.keyspace_misses, 'misses'), evicted_keys: rest(info.evicted_keys, 'evicted_keys'),
  };
}

function Curve({store}) {
  const points = Object.entries(store)
    .map(([name, ratio]) => [+/^estimated_hit_ratio_(.*)x$/.exec(name)?.[1], +ratio]).filter(([scale]) => scale);
  if (points.length === 0) {
    return html`<${Empty} title="No estimate">${store.maxmemory ? 'An estimate appears once the store has been read.' : 'An estimate needs reads and a memory limit: that of the store, or for default a maxmemory of 8 MB or more with a policy that evicts.'}<//>`;
  }
  const limit = Number(store.maxmemory || store.serverLimit);
  const ratioAt = scale => percent(points.find(point => point[0] === scale)?.[1]);
  return html`
    <p>
      About <b>${ratioAt(1)}</b> of the reads ${hasDisk(store) ? 'are served from memory' : 'hit'} with the present limit,${' '}
      <b>${ratioAt(2)}</b> would ${hasDisk(store) && 'be '}with twice the memory, and <b>${ratioAt(0.5)}</b> with half.
      ${hasDisk(store) && ' The hit rate in the table also counts the keys that are found on disk.'}
    </p>
    <${Chart} key=${`${store.name} ${limit}`} isDiscrete top=${1} format=${percent}
      x=${points.map(([scale]) => Math.log2(scale))} formatX=${power => (limit ? size(2 ** power * limit) : `${2 ** power}×`)}
      series=${[{name: hasDisk(store) ? 'estimated hit rate, memory only' : 'estimated hit rate', values: points.map(([, ratio]) => ratio)}]} />`;
}

function LargeKeys({store}) {
  const walk = useWalk({store, order: 'BYTES', limit: TOP});
  return html`<${Loaded} from=${walk} needs=${WALK_NEEDS}>${({leaves, slots}) => (!walk.isDone
    // The top of the first pages would be small keys that pass for the largest.
    ? html`<${Empty} title="Looking through the keys…">${percent(slots / SLOTS)} counted<//>`
    : html`<${Table} rows=${leaves} empty=${html`<${Empty} title="No keys" />`} columns=${[
      {title: 'Key', kind: 'mono', cell: ({name, isCut}) => (isCut ? preview(name, 80) : keyLink(store, name))},
      {title: 'Type', cell: ({type}) => html`<${Badge} tone="type ${type}">${type}<//>`},
      {title: 'Memory', kind: 'number', cell: ({bytes}) => size(bytes)},
    ]} />`)}
  <//>`;
}

function HotKeys() {
  const report = useLoad(async ({signal}) => {
    const reply = await call(['HOTKEYS', 'GET'], {signal});
    return reply && toMap(reply[0]);
  }, [], 2000);
  const {run, isBusy, error} = useAction(() => call(['HOTKEYS', 'START', 'METRICS', 1, 'CPU', 'COUNT', TOP, 'DURATION', SAMPLE_SECONDS]).finally(report.reload));
  const isActive = !!report.data?.['tracking-active'];
  const button = html`<button aria-disabled=${isBusy || isActive || !!report.error} onClick=${run}>${isActive ? 'Measuring…' : `Measure for ${SAMPLE_SECONDS} s`}</button>`;
  return html`
    <${Card} title="Hot keys, in all stores" tools=${button}>
      ${error && html`<${Problem} error=${error} needs="+hotkeys" />`}
      <${Loaded} from=${report} needs="+hotkeys">${data => html`
        <${Table} rows=${pairs(data?.['by-cpu-time-us'] ?? [])}
          empty=${html`<${Empty} title="None measured">Measuring costs a little for each command, so it runs on request.<//>`}
          columns=${[
            {title: 'Key', kind: 'mono', cell: ([name]) => preview(name, 80)},
            {title: 'CPU time', kind: 'number', cell: ([, micros]) => nanos(1000 * micros)},
            {title: 'Share', kind: 'number', cell: ([, micros]) => percent(micros / (data['all-commands-all-slots-us'] || NaN))},
          ]} />`}
      <//>
    <//>`;
}

function Details({store, node}) {
  const policy = store.policy === 'auto' && !store.maxmemory ? store.info.maxmemory_policy : store.policy;
  const offered = policy ?? 'noeviction';
  const alter = () => ask({
    confirm: 'Change', isDanger: true,
    ...(store.isRest ? {
      title: 'The memory limit of the server',
      text: 'This sets maxmemory of this node: a size such as 200mb, or 0 for none. Unless the policy is noeviction, keys beyond it are evicted at once.',
      fields: [{label: 'Limit', value: store.info.maxmemory}],
      action: limit => call(['CONFIG', 'SET', 'maxmemory', limit]),
    } : {
      title: `The memory limit of ${store.name}`,
      text: 'A size such as 200mb, or 0 for none. Unless the policy is noeviction, keys beyond it are evicted at once.',
      fields: [{label: 'Limit', value: store.maxmemory}, {label: 'Policy', value: offered}],
      // A first limit would turn the policy "auto" into one that evicts.
      action: (limit, chosen) => call(['STORE.ALTER', store.name, 'MAXMEMORY', limit, ...(chosen === store.policy || (limit === '0' && chosen === offered) ? [] : ['POLICY', chosen])]),
    }),
  });
  return html`
    <div class="grid two">
      <${Card} title="${hasDisk(store) ? 'Reads served from memory' : 'Hit rate over memory'}: ${store.name}"><${Curve} store=${store} /><//>
      <${Card} title="Limits of ${store.name}" tools=${!(store.isRest && node) && html`<button onClick=${alter}>Change the limit</button>`}>
        <${Facts} facts=${{
          Memory: store.maxmemory ? size(store.maxmemory) : 'no limit of its own',
          'Memory of the server': size(+store.info.maxmemory_effective),
          Disk: store.engine === 'memory' ? 'not used' : store.maxdisk ? size(store.maxdisk) : 'no limit',
          'Default TTL': store.ttl ? duration(1000 * store.ttl) : 'none',
          Policy: policy ?? "the server's",
          Compression: store.compression,
          Persisted: store.persist,
          'Keys that expire': count(store.expires),
          Hits: count(store.hits),
          Misses: count(store.misses),
          [store.isRest ? 'OOM errors of the server' : 'Rejected writes']: count(store.rejected_writes),
          ...(store.tier_status && {'Disk tier': preview(store.tier_status, 1000)}),
        }} />
      <//>
      <${Card} title="Largest keys of ${store.name}"><${LargeKeys} store=${parameterOf(store)} /><//>
      <${HotKeys} />
    </div>`;
}

function create() {
  const options = ['MAXMEMORY', 'POLICY', 'TTL', 'ENGINE', 'MAXDISK', 'COMPRESSION'];
  ask({
    title: 'New store', confirm: 'Create', text: 'A database with a name and limits of its own. The engines hybrid and disk need a memory limit.',
    fields: [
      {label: 'Name'},
      {label: 'Memory limit', placeholder: 'none, or a size such as 200mb'},
      {label: 'Policy', options: POLICIES},
      {label: 'Default TTL', placeholder: 'none, or seconds'},
      {label: 'Engine', options: ['memory', 'hybrid', 'disk']},
      {label: 'Disk limit', placeholder: 'none, or a size such as 10gb'},
      {label: 'Compression', options: ['none', 'lz4', 'zstd', 'brotli']},
    ],
    action: async (name, ...values) => {
      await call(['STORE.CREATE', name, ...values.flatMap((value, at) => (value && value !== 'none' ? [options[at], value] : []))]);
      go({store: name});
    },
  });
}

/** The store that more memory would help most; without estimates, one with a limit. */
function mostTelling(list) {
  const gain = store => store.estimated_hit_ratio_2x - store.estimated_hit_ratio_1x;
  return list.filter(store => gain(store) >= 0).sort((a, b) => gain(b) - gain(a))[0] ?? list.find(({maxmemory}) => maxmemory) ?? list[0];
}

export function Stores({route: {store: chosen, node}}) {
  const stores = useLoad(async ({signal, previous}) => {
    const names = pairs(await call(['STORE.LIST'], {signal})).map(([name]) => name);
    // The totals come first, or what the stores count meanwhile would seem to be of database 0.
    const [reply] = previous?.denial ? [previous.denial] : await pipeline([onNode(node, ['INFO', 'stats', 'memory', 'errorstats'])], {signal});
    const info = infoFields(orElse(reply, ''));
    const list = (await all(names.map(name => onNode(node, ['STORE.INFO', name])), {signal})).map(store => ({...toMap(store), info}));
    return {
      list: list.map(store => (store.number === 0 && !store.maxmemory ? asRest(store, list, info) : store)),
      first: previous?.first ?? mostTelling(list)?.name, // keep the selection stable between polls
      denial: reply.code === 'NOPERM' && reply, // each further denial would count as a server error
    };
  }, [node], 3000);
  const hitRate = ({hits, misses}) => hits / (hits + misses);
  const tools = html`<${NodePicker} node=${node} /><button class="primary" onClick=${create}>New store</button>`;
  return html`
    <${Page} title="Stores" about="Memory limits, hit rates and hot keys." tools=${tools}>
      <${Loaded} from=${stores} needs="+store.list +store.info">${({list, first}) => {
        const shown = list.find(({name}) => name === chosen) ?? list.find(({name}) => name === first) ?? list[0];
        return html`
          <${Card}>
            <${Table} rows=${list} max=${1000} columns=${[
              {title: 'Store', by: ({name}) => name, cell: ({name}) => html`<a href=${linkWith({store: name})} aria-current=${name === shown.name}>${name}</a>`},
              {title: 'Engine', cell: ({engine}) => html`<${Badge}>${engine}<//>`},
              {title: 'Memory', by: store => store.used_memory, cell: store => usage(store.used_memory, store.maxmemory || store.serverLimit)},
              {title: 'Disk', cell: store => (store.engine === 'memory' ? '–' : usage(store.used_disk, store.maxdisk))},
              {title: 'Keys', kind: 'number', by: ({keys}) => keys, cell: ({keys}) => count(keys)},
              {title: 'Hit rate', kind: 'number', by: store => hitRate(store) || 0, cell: store => html`
                ${hasDisk(store) && html`<small>memory and disk</small> `}${percent(hitRate(store))}`},
              {title: 'Evicted', kind: 'number', by: store => store.evicted_keys, cell: store => count(store.evicted_keys)},
            ]} />
          <//>
          ${shown && html`<${Details} store=${shown} node=${node} />`}`;
      }}<//>
    <//>`;
}
