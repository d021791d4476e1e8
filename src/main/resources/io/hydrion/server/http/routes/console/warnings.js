// The warnings of a node, and the critical ones of the other nodes of its cluster.
import {call, Failure, members, onNode, pipeline, toMap} from './api.js';
import {message} from './bytes.js';
import {useLoad} from './hooks.js';
import {html, Loaded, Notice} from './ui.js';

const POLL_MILLIS = 2000;

const notice = ({severity, problem, remedy, where = ''}) => html`
  <${Notice} tone=${severity === 'critical' ? 'bad' : 'warning'} title=${where + message(problem)}>${message(remedy)}<//>`;

/** Empty outside a cluster. A node that has failed is reported in the other nodes' warnings. */
const useCritical = includesSelf => useLoad(async ({signal}) => {
  const cluster = await members(signal);
  const nodes = cluster?.members.filter(({id, failed}) => !failed && (includesSelf || id !== cluster.self)) ?? [];
  const replies = nodes.length ? await pipeline(nodes.map(({id}) => onNode(id, ['INFO.WARNINGS'])), {signal}) : [];
  const denial = replies.find(reply => reply.code === 'NOPERM');
  return denial ? Promise.reject(denial) : replies.flatMap((reply, at) => (reply instanceof Failure
    ? [{problem: 'This node does not answer.', remedy: ''}]
    : reply.map(toMap).filter(({id, severity}) => severity === 'critical' && id !== 'cluster-down')
  ).map(warning => ({...warning, where: `${nodes[at].host}:${nodes[at].port}: `})));
}, [includesSelf], POLL_MILLIS).data ?? [];

export const ClusterWarnings = () => useCritical(true).map(notice);

export function Warnings({node}) {
  const own = useLoad(({signal}) => call(onNode(node, ['INFO.WARNINGS']), {signal}), [node], POLL_MILLIS);
  const others = useCritical(false).filter(() => !node);
  return html`
    <${Loaded} from=${own} needs="+info.warnings">${list => list.length + others.length === 0
      ? !own.error && html`<${Notice} tone="good" title="Healthy. The server has no warnings." />`
      : [...list.map(toMap), ...others].map(notice)}
    <//>`;
}
