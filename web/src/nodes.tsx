// The nodes: each has a sidecar, a lease and a ProxySQL.
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { get } from './api';
import { capital } from './format';
import type { Overview } from './live';
import { useLoad } from './load';
import type { AgentSummary, NodeStatus as Node } from './types';
import { Name, Section, Status, type Tone, prose } from './ui';

const sidecars: Record<string, [Tone, string]> = {
  leader: ['ok', 'Leader'],
  follower: ['ok', 'Follower'],
  agent: ['ok', 'Agent'],
  candidate: ['warn', 'Candidate'],
  silent: ['bad', 'Silent'],
};
const proxies: Record<string, [Tone, string]> = {
  current: ['ok', 'Up to date'],
  applying: ['info', 'Updating'],
  behind: ['bad', 'Behind'],
  none: ['ok', 'No proxy'],
  open: ['ok', 'Sends writes'],
  fenced: ['bad', 'Blocks writes'],
};
const unknown: [Tone, string] = ['unknown', 'Not known'];
export const sidecarOf = (node: Node): [Tone, string] =>
  node.membership === 'joining' ? ['warn', 'Joining'] : (sidecars[node.role] ?? unknown);
function proxyOf(node: Node): [Tone, string] {
  if (node.phase) return ['warn', capital(node.phase)];
  if (node.proxy_fault) return ['bad', capital(node.proxy_fault)];
  return proxies[node.witness ? 'none' : (node.proxy_state ?? '')] ?? unknown;
}
const troubled = (node: Node): boolean =>
  sidecarOf(node)[0] !== 'ok' || proxyOf(node)[0] !== 'ok' || !!node.problems?.length;

let known: Node[] | undefined; // the pages of a cluster have no list of their own

/** The voters to which a person can turn if this node does not answer. */
export function useOtherNodes(data: Overview | undefined): Node[] {
  const isOfCluster = !!data && 'name' in data;
  if (data && !isOfCluster) known = data.nodes ?? [];
  useLoad(
    async (signal) => {
      if (isOfCluster) known = (await get('/v1/fleet', { signal })).nodes ?? [];
    },
    [isOfCluster],
    { every: 300_000 },
  );
  return (known ?? []).filter(({ api, membership }) => api && api !== location.host && membership !== 'agent');
}

export function Nodes({ nodes, agents }: { nodes: Node[]; agents?: AgentSummary | undefined }): JSX.Element {
  const [all, setAll] = useState(false);
  const sorted = nodes.length > 12 ? [...nodes].sort((a, b) => Number(troubled(b)) - Number(troubled(a))) : nodes;
  const shown = all ? sorted : sorted.slice(0, 12);
  return (
    <Section id="nodes" title="Nodes">
      {agents && (
        <p>
          <Status tone={agents.up_to_date === agents.total ? 'ok' : 'warn'}>
            {`Agents: ${agents.up_to_date} of ${agents.total} up to date`}
          </Status>
        </p>
      )}
      <table class="nodes">
        <thead>
          <tr>
            <th>Node</th>
            <th>Sidecar</th>
            <th>ProxySQL</th>
            <th>Lease</th>
          </tr>
        </thead>
        <tbody>
          {shown.map((node) => (
            <NodeRow key={node.name} node={node} />
          ))}
        </tbody>
      </table>
      {nodes.length > 12 && (
        <p>
          <button type="button" class="plain" onClick={() => setAll(!all)}>
            {all ? 'Show fewer' : `Show all ${nodes.length} nodes`}
          </button>
        </p>
      )}
    </Section>
  );
}

function NodeRow({ node }: { node: Node }): JSX.Element {
  const [sidecar, role] = sidecarOf(node);
  const [tone, proxy] = proxyOf(node);
  const notes = [...(node.problems ?? []), ...(node.notices ?? [])];
  return (
    <>
      <tr class={notes.length ? 'has-notes' : ''}>
        <td class="name">
          <Name>{node.name}</Name>
        </td>
        <td>
          <Status tone={sidecar}>{role}</Status>
        </td>
        <td>
          <Status tone={tone}>{proxy}</Status>
        </td>
        <td>
          {node.witness || (!node.leased && tone === 'unknown') ? (
            <span class="muted">–</span>
          ) : node.leased ? (
            'Valid'
          ) : (
            <b>None</b>
          )}
        </td>
      </tr>
      {notes.length > 0 && (
        <tr>
          <td colSpan={4} class="notes">
            {notes.map((note) => (
              <p key={note}>{prose(note)}</p>
            ))}
          </td>
        </tr>
      )}
    </>
  );
}
