// Opens the dialog of an action, on any page.
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Action } from './acting';
import { FixDialog } from './actions_doctor';
import { MoveDialog } from './actions_move';
import { DrainDialog, ReplicationDialog, SiteDialog, UndrainDialog } from './actions_operation';
import { PauseAllDialog, PauseDialog, ResumeAllDialog, ResumeDialog } from './actions_pause';
import { AcknowledgeDialog, CancelDialog, ConfirmDataDialog, FencedDialog, WritableDialog } from './actions_recovery';
import { DowntimeDialog, ForgetDialog, ManageDialog, PublishDialog, RejoinDialog } from './actions_server';
import { preview } from './api';
import { type ActionProps, Dialog } from './dialog';
import { useLoad } from './load';
import { pausesOf } from './notices';
import { ControlDialog } from './operations';
import { Situation } from './preview';
import { ChangePrimaryDialog } from './switchover';

interface Props {
  action: Action;
  close: () => void;
}

export function ActionHost({ action, close }: Props): JSX.Element {
  switch (action.kind) {
    case 'pause_all':
      return <PauseAllDialog close={close} />;
    case 'resume_all':
      return <ResumeAllDialog close={close} />;
    case 'confirm_fenced':
      return <FencedDialog node={action.subject ?? ''} close={close} />;
    case 'fix':
      return <FixDialog cluster={action.cluster} close={close} />;
    default:
      return <ClusterAction action={action} dialog={dialogs[action.kind]} close={close} />;
  }
}

/** Advice to resume a cluster does not say which pause applies. */
function ResumeAnyDialog(props: ActionProps): JSX.Element {
  const pauses = pausesOf(props.cluster.paused);
  const [isOfFleet] = useState(pauses.length > 0 && pauses.every(({ fleet }) => fleet));
  return isOfFleet ? <ResumeAllDialog close={props.close} /> : <ResumeDialog {...props} />;
}

const dialogs = {
  switchover: ChangePrimaryDialog,
  failover: ChangePrimaryDialog,
  cancel: CancelDialog,
  acknowledge: AcknowledgeDialog,
  pause: PauseDialog,
  resume: ResumeAnyDialog,
  manage: ManageDialog,
  set_writable: WritableDialog,
  publish: PublishDialog,
  drain: DrainDialog,
  undrain: UndrainDialog,
  stop: ReplicationDialog,
  start: ReplicationDialog,
  attach: ReplicationDialog,
  move: MoveDialog,
  rejoin: RejoinDialog,
  site_takeover: SiteDialog,
  site_rejoin: SiteDialog,
  site_rebuild: SiteDialog,
  control: ControlDialog,
  downtime: DowntimeDialog,
  confirm_data: ConfirmDataDialog,
  forget: ForgetDialog,
};

/** Keeps the status of the cluster current while a dialog is open. */
function ClusterAction({
  action: { kind, cluster: name = '', subject = '', option = '' },
  dialog: Content,
  close,
}: Props & { dialog: (props: ActionProps) => JSX.Element }): JSX.Element | null {
  const status = useLoad(
    (signal) => preview('get', '/v1/clusters/{cluster}', { path: { cluster: name }, signal }),
    [name],
    { every: 2000, followsStream: true },
  );
  if (!status.data) {
    return status.error ? <Dialog title={name} label="Not available" preview={status} close={close} /> : null;
  }
  const { reply: cluster, plan } = status.data;
  const findings = (cluster.findings ?? []).map(({ code, server }) => [code, server]);
  return (
    <Situation.Provider value={JSON.stringify([plan, cluster.epoch, cluster.state, findings])}>
      <Content kind={kind} cluster={cluster} status={status} subject={subject} option={option} close={close} />
    </Situation.Provider>
  );
}
