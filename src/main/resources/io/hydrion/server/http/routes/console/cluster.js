// The cluster view: nodes, replication and fault tolerance.
import {call, Failure, members, onNode, pipeline} from './api.js';
import {escaped} from './bytes.js';
import {ask} from './dialog.js';
import {count, counted, size} from './format.js';
import {link, useLoad} from './hooks.js';
import {Badge, Card, Empty, html, Loaded, Meter, Notice, Page, Stat, Table} from './ui.js';
import {SLOTS} from './walk.js';
import {ClusterWarnings} from './warnings.js';

const POLL_MILLIS = 2000;

const address = ({host, port}) => `${host}:${port}`;

/** The bytes that each replica lacks, as [address, lag], from its primary's reply to ROLE. */
const lagsOf = role => (role instanceof Failure || role[0] !== 'master'
  ? []
  : role[2].map(([host, port, offset]) => [address({host: escaped(host), port}), Math.max(0, Number(role[1]) - offset)]));

function Replication() {
  const role = useLoad(({signal}) => call(['ROLE'], {signal}), [], POLL_MILLIS);
  return html`
    <${Notice} tone="denied" icon="cluster" title="This server is not in a cluster">
      Servers that are started with the same <code>cluster-seeds</code> share their keys, and fail over by themselves.
    <//>
    <${Card} title="Replication">
      <${Loaded} from=${role} needs="+role">${reply => reply[0] === 'master'
        ? html`<${Table} rows=${lagsOf(reply)}
            empty=${html`<${Empty} title="No replicas">If this server fails, its data is unavailable until it is back.<//>`}
            columns=${[{title: 'Replica', kind: 'mono', cell: ([at]) => at}, {title: 'Lag', kind: 'number', cell: ([, lag]) => size(lag)}]} />`
        : html`<p>It is a replica of <b>${escaped(reply[1])}:${reply[2]}</b>. Its link is in the state <b>${reply[3]}</b>.</p>`}
      <//>
    <//>`;
}

function Actions({node, cluster}) {
  const run = (...command) => call(onNode(node.id !== cluster.self && node.id, ['CLUSTER', ...command]));
  const isForced = cluster.members.find(({id}) => id === node.primary)?.failed;
  const failOver = () => ask({
    title: `Make ${address(node)} the primary?`, confirm: isForced ? 'Force the failover' : 'Fail over', isDanger: isForced,
    text: isForced
      ? 'Its primary has failed. The writes that this replica has not received will be lost.'
      : 'Its primary pauses writes for a moment, and becomes a replica. No write is lost.',
    action: () => run('FAILOVER', ...(isForced ? ['FORCE'] : [])),
  });
  const leave = () => ask({
    title: `Remove ${address(node)} from the cluster?`, confirm: 'Leave', isDanger: true,
    text: cluster.replicationGroup
      ? 'A primary hands over to a replica first. CLUSTER MEET brings the node back.'
      : 'It gives its slots to other nodes first, which can take a while. Closing this dialog does not stop that. CLUSTER MEET brings it back.',
    action: () => run('LEAVE'),
  });
  return !node.failed && html`${node.primary && html`<button onClick=${failOver}>Fail over</button>`}<button onClick=${leave}>Leave</button>`;
}

function Nodes({cluster}) {
  const nodeOf = id => cluster.members.find(member => member.id === id) ?? {id, host: id.slice(0, 8), port: '?'};
  const primaries = cluster.shards.filter(({primary, replicas}) => replicas.length && !nodeOf(primary).failed).map(({primary}) => primary);
  // Loaded separately from the members, so that a node that hangs holds up only these figures.
  const lags = useLoad(async ({signal}) => {
    const roles = await pipeline(primaries.map(id => onNode(id, ['ROLE'])), {signal});
    const denial = roles.find(role => role.code === 'NOPERM');
    return denial ? Promise.reject(denial) : new Map(roles.flatMap(lagsOf));
  }, primaries, POLL_MILLIS);
  const table = (ids, shard) => {
    const state = node => (node.failed ? ['bad', 'failed']
      : !cluster.leader && node.id !== cluster.self ? ['warning', 'unknown'] // failures are decided by a majority
      : shard && node.primary && !shard.replicasInSync.includes(node.id) ? ['warning', 'not in sync'] : ['good', 'ok']);
    return html`<${Table} rows=${ids.map(nodeOf)} columns=${[
      {title: 'Node', kind: 'mono node', cell: node => html`
        <a href=${link({view: 'overview', node: node.id === cluster.self ? null : node.id})} title=${node.id}>${address(node)}</a>
        ${node.id === cluster.self && html` <small>this node</small>`}`},
      {title: 'Role', kind: 'even', cell: node => (node.witness ? 'witness' : node.primary ? 'replica' : html`<b>primary</b>`)},
      {title: 'State', kind: 'even', cell: node => html`<${Badge} tone=${state(node)[0]}>${state(node)[1]}<//>`},
      {title: 'Zone', kind: 'even', cell: ({zone}) => zone || '–'},
      {title: 'Vote', kind: 'even', cell: ({id}) => (id === cluster.leader ? html`<${Badge} tone="accent">leader<//>` : cluster.voters.includes(id) ? 'voter' : '–')},
      {title: 'Lag', kind: 'even', cell: node => size(lags.data?.get(address(node)))},
      {kind: 'actions', cell: node => html`<${Actions} node=${node} cluster=${cluster} />`},
    ]} />`;
  };
  const inShards = cluster.shards.flatMap(({primary, replicas}) => [primary, ...replicas]);
  const spare = cluster.members.map(({id}) => id).filter(id => !inShards.includes(id));
  const zonesOf = ids => new Set(ids.map(id => nodeOf(id).zone)).size;
  const isInOneZone = ({primary, replicas}) => replicas.length > 0 && zonesOf(inShards) > 1 && zonesOf([primary, ...replicas]) === 1;
  const toleranceOf = ({primary, replicas, tolerance}) => { // a failover needs a majority
    const voters = [primary, ...replicas].filter(id => cluster.voters.includes(id) && !nodeOf(id).failed);
    return voters.length > cluster.quorumTolerance ? Math.min(tolerance, cluster.quorumTolerance) : tolerance;
  };
  const firstId = ({primary, replicas}) => [primary, ...replicas].sort()[0]; // which a failover does not change
  const shards = cluster.shards.toSorted((a, b) => (firstId(a) < firstId(b) ? -1 : 1));
  const weakest = Math.min(...cluster.shards.map(({tolerance}) => tolerance ?? 0), cluster.quorumTolerance);
  return html`
    ${cluster.problems.map(problem => html`<${Notice} tone="warning" title=${problem} />`)}
    <${ClusterWarnings} />
    <div class="stats">
      <${Stat} label="State" value=${cluster.state === 'ok' ? 'Serving' : 'Down'} note="epoch ${cluster.epoch}" />
      <${Stat} label="Nodes" value=${cluster.members.length} note="${cluster.leader ? '' : 'at least '}${cluster.members.filter(({failed}) => failed).length} failed" />
      ${!cluster.replicationGroup && html`
        <${Stat} label="Shards" value=${cluster.shards.length} note=${counted(cluster.shards.reduce((sum, {slots}) => sum + slots, 0), 'slot')} />`}
      <${Stat} label="Voters" value=${cluster.voters.length || '–'} note=${cluster.leader ? `led by ${address(nodeOf(cluster.leader))}` : 'no leader'} />
      <${Stat} label="Failures tolerated" value=${Math.max(0, weakest)} note="of any nodes" />
    </div>
    ${cluster.moves.length > 0 && html`
      <${Card} title="Migrating slots">
        <${Table} rows=${cluster.moves} columns=${[
          {title: 'From', kind: 'mono', cell: ({from}) => address(nodeOf(from))},
          {title: 'To', kind: 'mono', cell: ({to}) => address(nodeOf(to))},
          {title: 'Slots', kind: 'number', cell: ({slots}) => count(slots)},
        ]} />
      <//>`}
    ${shards.map((shard, at) => html`
      <${Card} title=${cluster.replicationGroup ? 'Primary and replicas' : `Shard ${at + 1}`} tools=${html`
        ${!cluster.replicationGroup && html`<small>${counted(shard.slots, 'slot')}</small><${Meter} share=${shard.slots / SLOTS} />`}
        ${isInOneZone(shard) && html`<${Badge} tone="warning">all in one zone<//>`}
        <${Badge} tone=${toleranceOf(shard) > 0 ? 'good' : 'warning'}>
          ${toleranceOf(shard) > 0 ? `survives ${counted(toleranceOf(shard), 'failure')}` : shard.tolerance > 0 ? 'no voter may fail' : 'no replica can take over'}
        <//>`}>
        ${table([shard.primary, ...shard.replicas], shard)}
      <//>`)}
    ${spare.length > 0 && html`<${Card} title=${cluster.replicationGroup ? 'Nodes without data' : 'Nodes without slots'}>${table(spare)}<//>`}`;
}

export function Cluster() {
  const cluster = useLoad(({signal}) => members(signal), [], POLL_MILLIS);
  return html`
    <${Page} title="Cluster" about="Nodes, replication and fault tolerance.">
      <${Loaded} from=${cluster} needs="+cluster|info +cluster|nodes">
        ${data => (data ? html`<${Nodes} cluster=${data} />` : html`<${Replication} />`)}
      <//>
    <//>`;
}
