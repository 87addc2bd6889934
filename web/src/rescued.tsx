// Links to the files in which Remora has saved transactions of a server.
import type { JSX } from 'preact';
import { usePermits } from './acting';
import { get, urlOf } from './api';
import { useLoad } from './load';

interface Props {
  cluster: string;
  server: string;
  since: string;
  version: unknown; // changes when there may be more files
}

export function RescuedFiles({ cluster, server, since, version }: Props): JSX.Element {
  // The details of the loss name the files, so a failure only hides the links.
  const { data } = useLoad((signal) => get('/v1/rescued', { signal }), [version]);
  const files = usePermits()('get /v1/rescued/{id}') ? (data ?? []) : [];
  return (
    <>
      {files
        .filter((f) => f.cluster === cluster && f.server === server && Date.parse(f.at) >= Date.parse(since))
        .map((f) => (
          <p key={f.id}>
            <a href={urlOf('/v1/rescued/{id}', { path: { id: f.id } })} download={f.id} target="_self">
              Download {f.transactions} saved {f.transactions === 1 ? 'transaction' : 'transactions'} as SQL
            </a>
          </p>
        ))}
    </>
  );
}
