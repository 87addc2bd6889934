// Links to the files in which Remora has saved transactions of a server.
import type { JSX } from 'preact';
import type { RescuedFile } from './types';
import { useEffect, useState } from 'preact/hooks';
import { get } from './api';

interface Props {
  cluster: string;
  server: string;
  since: string;
  version: unknown; // changes when there may be more files
}

export function RescuedFiles({ cluster, server, since, version }: Props): JSX.Element {
  const [files, setFiles] = useState<RescuedFile[]>([]);
  useEffect(() => {
    const abort = new AbortController();
    // The details of the loss name the files, so a failure only hides the links.
    get<RescuedFile[]>('/v1/rescued', abort.signal).then(setFiles, () => setFiles([]));
    return () => abort.abort();
  }, [version]);
  return (
    <>
      {files
        .filter((f) => f.cluster === cluster && f.server === server && Date.parse(f.at) >= Date.parse(since))
        .map((f) => (
          <p key={f.id}>
            <a href={`/v1/rescued/${encodeURIComponent(f.id)}`} download={f.id} target="_self">
              Download {f.transactions} saved {f.transactions === 1 ? 'transaction' : 'transactions'} as SQL
            </a>
          </p>
        ))}
    </>
  );
}
