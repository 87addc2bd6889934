// The actions during and after a failover.
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { by, post, preview } from './api';
import { type ActionProps, Dialog, Field, type Run } from './dialog';
import { command, flag } from './format';
import { Verdict, Warnings, replyOf, useDryRun, useFleetPreview } from './preview';
import { prose } from './ui';

/** Acknowledges one recovery, or all of a cluster. */
export function AcknowledgeDialog({ cluster, status, subject: recovery, close }: ActionProps): JSX.Element {
  const [comment, setComment] = useState('');
  const { name } = cluster;
  const losses = (cluster.availability.losses ?? []).filter((loss) => !recovery || loss.recovery === recovery);
  const allowsFailover = !recovery || recovery === cluster.last?.intent.id;
  const what = recovery || `all recoveries of ${name}`;
  const run = async ({ plan }: Run): Promise<string> => {
    await post('/v1/clusters/{cluster}/acknowledge', {
      path: { cluster: name },
      body: { recovery, by, comment },
      plan,
    });
    return `Acknowledged ${what}.`;
  };
  return (
    <Dialog
      title={`Acknowledge ${what}`}
      label={`Acknowledge ${what}`}
      command={command(
        'remora',
        'recovery',
        'ack',
        name,
        ...(recovery ? [recovery] : []),
        ...flag('--comment', comment),
      )}
      preview={status}
      run={run}
      close={close}>
      <div>
        <h3>What changes</h3>
        <Warnings list={losses.map(({ message }) => message)} />
        {losses.length > 0 && <p>The status and the alerts no longer report this. The history keeps the record.</p>}
        {allowsFailover && <p>Remora no longer waits before the next automatic failover.</p>}
        {cluster.state === 'WriterDown' && <p class="act">The primary has failed. A failover may start immediately.</p>}
        <Field label="Cause" hint="that you found, for the history" value={comment} set={setComment} />
      </div>
    </Dialog>
  );
}

export function CancelDialog({ cluster: { name }, close }: ActionProps): JSX.Element {
  const route = '/v1/clusters/{cluster}/cancel';
  const path = { cluster: name };
  const dry = useDryRun((signal) => preview('post', route, { path, body: { by, dry_run: true }, signal }), []);
  const planned = replyOf(dry);
  const run = async ({ plan }: Run): Promise<string> => {
    const { recovery } = await post(route, { path, body: { by, recovery: planned?.recovery }, plan });
    return `Cancelled ${recovery}. Automatic failover is paused.`;
  };
  return (
    <Dialog
      title={`Cancel the recovery of ${name}`}
      label={`Cancel ${planned?.recovery ?? 'the recovery'}, and pause ${name}`}
      command={command('remora', 'recovery', 'cancel', name)}
      preview={dry}
      run={run}
      close={close}>
      {planned && (
        <div>
          <Verdict tone={planned.ends ? 'ok' : 'warn'}>this is possible</Verdict>
          <p>{prose(planned.effect)}</p>
        </div>
      )}
    </Dialog>
  );
}

export function WritableDialog({ cluster: { name, primary = '' }, option, close }: ActionProps): JSX.Element {
  const route = '/v1/clusters/{cluster}/set-writable';
  const path = { cluster: name };
  const isForced = option === 'force';
  const body = { by, allow_data_loss: isForced };
  const dry = useDryRun((signal) => preview('post', route, { path, body: { ...body, dry_run: true }, signal }), []);
  const step = replyOf(dry)?.step;
  const server = step?.target ?? primary;
  const run = async ({ plan }: Run): Promise<string> => {
    await post(route, { path, body, plan });
    return `${server} is writable.`;
  };
  return (
    <Dialog
      title={`Make the primary of ${name} writable`}
      label={`Make ${server} writable${isForced ? ', and accept a loss' : ''}`}
      command={command('remora', 'cluster', 'set-writable', name, ...(isForced ? ['--allow-data-loss'] : []))}
      preview={dry}
      run={run}
      close={close}>
      {step && (
        <div>
          <Verdict tone={isForced ? 'warn' : 'ok'}>this is possible</Verdict>
          <p>{prose(step.reason)}</p>
          {isForced && <p class="act">The transactions that only other servers have are lost.</p>}
        </div>
      )}
    </Dialog>
  );
}

export function ConfirmDataDialog({ cluster: { name }, status, subject: server, close }: ActionProps): JSX.Element {
  const run = async ({ plan }: Run): Promise<string> => {
    await post('/v1/clusters/{cluster}/confirm-data', { path: { cluster: name }, body: { server, by }, plan });
    return `Confirmed the data of ${server}.`;
  };
  return (
    <Dialog
      title={`Confirm the data of ${server}`}
      label={`Confirm that ${server} has all rows`}
      command={command('remora', 'server', 'confirm-data', name, server)}
      preview={status}
      run={run}
      close={close}>
      <div>
        <h3>What changes</h3>
        <p>Remora no longer doubts the data of {server}, and ranks it like the other servers in a failover.</p>
        <p class="act">
          Remora does not compare the rows. Rows that are missing there are lost if it becomes the primary.
        </p>
      </div>
    </Dialog>
  );
}

export function FencedDialog({ node, close }: { node: string; close: () => void }): JSX.Element {
  const run = async ({ plan }: Run): Promise<string> => {
    await post('/v1/nodes/{node}/confirm-fenced', { path: { node }, plan });
    return `Marked ${node} as fenced.`;
  };
  return (
    <Dialog
      title={`Mark ${node} as fenced`}
      label={`Confirm that ProxySQL is stopped on ${node}`}
      command={command('remora', 'node', 'confirm-fenced', node)}
      preview={useFleetPreview()}
      run={run}
      close={close}>
      <div>
        <h3>What changes</h3>
        <p>Failovers no longer wait for the proxy on {node}.</p>
        <p class="act">Stop that ProxySQL first. If it still runs, two servers can get writes.</p>
      </div>
    </Dialog>
  );
}
