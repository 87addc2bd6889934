// What the KV stores hold, and the files that sidecars render from them.
import type { JSX } from 'preact';
import type { TopologyStored as Store, TopologyFile as File } from './types';
import { useState } from 'preact/hooks';
import { PublishDialog } from './actions_server';
import { ApiError, clusterPath, get } from './api';
import { plural } from './format';
import { useFleet } from './live';
import { FleetPage } from './page';
import { navigate, useLocation, withQuery } from './router';
import { Missing, Name, Section, Status, prose, useLoad } from './ui';

export function StoresPage(): JSX.Element {
  const { query } = useLocation();
  return (
    <FleetPage nav="/ui/stores" title="Stores">
      <Stores chosen={query.get('cluster') ?? ''} />
    </FleetPage>
  );
}

async function readStores(cluster: string, signal: AbortSignal): Promise<Store[]> {
  try {
    return (await get<{ stores: Store[] | null }>(clusterPath(cluster, 'kv'), signal)).stores ?? [];
  } catch (error) {
    // The only reason for this status is that no store is configured.
    if (error instanceof ApiError && error.status === 400) return [];
    throw error;
  }
}

function Stores({ chosen }: { chosen: string }): JSX.Element {
  const names =
    useFleet()
      .data?.clusters?.map((row) => row.name)
      .sort() ?? [];
  const name = chosen || names[0] || '';
  const [dialog, setDialog] = useState(false);
  const stores = useLoad(async (signal) => (name ? readStores(name, signal) : undefined), [name]);
  const snapshot = useLoad(
    async (signal) =>
      name
        ? await get<{ files?: File[]; route?: { epoch: number } }>(clusterPath(name, 'snapshot'), signal)
        : undefined,
    [name],
  );
  const epoch = snapshot.data?.route?.epoch;
  return (
    <>
      <Section
        id="stores"
        title="KV stores"
        head={
          <>
            <label>
              Cluster{' '}
              <select value={name} onChange={(event) => navigate(withQuery({ cluster: event.currentTarget.value }))}>
                {!names.includes(name) && <option>{name}</option>}
                {names.map((option) => (
                  <option key={option}>{option}</option>
                ))}
              </select>
            </label>
            {epoch !== undefined && <span class="muted">Current route: epoch {epoch}</span>}
            <div class="buttons right">
              <button type="button" onClick={stores.reload}>
                Read again
              </button>
              {!!stores.data?.length && (
                <button type="button" onClick={() => setDialog(true)}>
                  Write the route again…
                </button>
              )}
            </div>
          </>
        }>
        <Missing from={stores} what="The stores" />
        {stores.data?.length === 0 && <p class="muted">No KV store is configured.</p>}
        <ul class="findings">
          {stores.data?.map((store) => (
            <StoreItem key={store.store} store={store} epoch={epoch} />
          ))}
        </ul>
      </Section>
      <Section id="files" title="Rendered files">
        <Missing from={snapshot} what="The list of files" />
        <Files files={snapshot.data ? (snapshot.data.files ?? []) : undefined} />
      </Section>
      {dialog && (
        <PublishDialog
          cluster={name}
          close={() => {
            setDialog(false);
            stores.reload();
          }}
        />
      )}
    </>
  );
}

function StoreItem({ store, epoch }: { store: Store; epoch: number | undefined }): JSX.Element {
  const changes = store.changes ?? [];
  const old = epoch !== undefined && store.epoch < epoch;
  return (
    <li>
      {!store.error && <span class="code">epoch {store.epoch}</span>}
      <h3>
        <Name>{store.store}</Name>:{' '}
        {store.error ? (
          <Status tone="bad">Cannot be read</Status>
        ) : changes.length > 0 || old ? (
          <Status tone="bad">
            {changes.length ? `${plural(changes.length, 'key differs', 'keys differ')}` : 'Has an old route'}
          </Status>
        ) : (
          <Status tone="ok">Has the current route</Status>
        )}
      </h3>
      {store.error && <p>{prose(store.error)}</p>}
      {changes.length > 0 && (
        <table class="keys">
          <thead>
            <tr>
              <th>Key</th>
              <th>In the store</th>
              <th>Correct</th>
            </tr>
          </thead>
          <tbody>
            {changes.map((change) => (
              <tr key={change.key}>
                <td>
                  <code>{change.key}</code>
                </td>
                <td>{change.actual || <span class="muted">missing</span>}</td>
                <td>{change.expected || <span class="muted">no key</span>}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {store.document != null && (
        <details>
          <summary>Document</summary>
          <pre tabIndex={0}>{JSON.stringify(store.document, null, 2)}</pre>
        </details>
      )}
    </li>
  );
}

function Files({ files }: { files: File[] | undefined }): JSX.Element | null {
  if (!files) return null;
  if (files.length === 0) return <p class="muted">The sidecars render no files.</p>;
  return (
    <table class="files">
      <thead>
        <tr>
          <th>Node</th>
          <th>File</th>
          <th>State</th>
        </tr>
      </thead>
      <tbody>
        {files.map((file) => (
          <tr key={file.node + file.destination}>
            <td class="name">
              <Name>{file.node}</Name>
            </td>
            <td>
              <code>{file.destination}</code>
            </td>
            <td>
              <Status tone={file.valid ? 'ok' : 'bad'}>{file.valid ? 'Current' : 'Failed'}</Status>{' '}
              {!file.valid && prose(file.message)}
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
