// Moves a replica below another server. It never changes the primary.
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { OperationDialog } from './actions_operation';
import { type ActionProps, Choice } from './dialog';
import { Name } from './ui';

export function MoveDialog({ cluster, subject: server, option: below, close }: ActionProps): JSX.Element {
  const current = cluster.servers?.find(({ addr }) => addr === server)?.source;
  const others = (cluster.servers ?? []).map(({ addr }) => addr).filter((addr) => addr !== server);
  const [source, setSource] = useState(below || (others.find((addr) => addr !== current) ?? current ?? ''));
  return (
    <OperationDialog
      cluster={cluster.name}
      kind="move"
      order={{ moves: [{ server, action: 'relocate', source }] }}
      words={['replica', 'relocate', server, '--below', source]}
      title={`Move ${server}`}
      label={`Move ${server} below ${source}`}
      done={`${server} replicates from ${source}.`}
      close={close}
      choices={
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
      }>
      <p>
        {source === current
          ? `${server} already replicates from ${source}.`
          : 'The primary does not change, and writes continue.'}
      </p>
    </OperationDialog>
  );
}
