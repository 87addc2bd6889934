// Moves a replica below another server. It never changes the primary.
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { Steps } from './actions_server';
import { clusterPath, newID, post } from './api';
import { Choice, Dialog, Failure } from './dialog';
import { command } from './format';
import type { ClusterStatus as Cluster, Step } from './types';
import { Name, useLoad } from './ui';

export function MoveDialog({
  cluster,
  server,
  below,
  close,
}: {
  cluster: Cluster;
  server: string;
  below: string;
  close(): void;
}): JSX.Element {
  const [current] = useState(cluster.servers?.find(({ addr }) => addr === server)?.source);
  const others = (cluster.servers ?? []).map(({ addr }) => addr).filter((addr) => addr !== server);
  const [source, setSource] = useState(below || (others.find((addr) => addr !== current) ?? current ?? ''));
  const path = clusterPath(cluster.name, 'operations', 'move');
  const request = { moves: [{ server, action: 'relocate', source }], by: 'web UI' };
  const dry = useLoad((signal) => post<{ plan?: Step[] }>(path, { ...request, dry_run: true }, signal), [source]);
  const steps = dry.data?.plan ?? [];
  const run = async (): Promise<void> => {
    await post(path, { ...request, id: newID(), wait: true }); // a repeated move changes nothing
  };
  return (
    <Dialog
      title={
        <>
          Move <Name>{server}</Name>
        </>
      }
      close={close}
      ready={!dry.loading && !dry.error && steps.length > 0}
      run={run}
      label={
        <>
          Move <Name>{server}</Name> below <Name>{source}</Name>
        </>
      }
      command={command('remora', 'replica', 'relocate', server, '--below', source)}>
      <div>
        <Choice
          legend="New source"
          name="source"
          value={source}
          set={setSource}
          options={others.map((addr) => [
            addr,
            <>
              <Name>{addr}</Name>
              {addr === cluster.primary && ' (primary)'}
              {addr === current && ' (current source)'}
            </>,
          ])}
        />
      </div>
      <div aria-live="polite">
        {dry.loading ? (
          <p class="muted">Checking…</p>
        ) : dry.error ? (
          <Failure error={dry.error} />
        ) : steps.length === 0 ? (
          <p>
            <Name>{server}</Name> already replicates from <Name>{source}</Name>.
          </p>
        ) : (
          <>
            <h3 class="st ok">Dry run: this is possible</h3>
            <Steps steps={steps} />
            <p>The primary does not change, and writes continue.</p>
          </>
        )}
      </div>
    </Dialog>
  );
}
