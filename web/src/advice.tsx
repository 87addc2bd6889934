// The buttons that follow the advice of the API.
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { type Action, ActionButton } from './acting';
import { now } from './api';
import { clusterLink } from './router';
import type { AdviceAction as Advice } from './types';
import { Name } from './ui';

interface Offer extends Pick<Action, 'kind' | 'option' | 'cluster'> {
  label: string;
  names?: 'servers' | 'nodes'; // each of these gets a button, whose label ends with its name
}

/** By the kind of advice. For all other kinds, a person works on a host or in the CLI. */
const offers: Partial<Record<string, Offer>> = {
  failover: { kind: 'failover', label: 'Fail over to', names: 'servers' },
  switchover: { kind: 'switchover', label: 'Switch over to', names: 'servers' },
  force_switchover: { kind: 'switchover', option: 'force', label: 'Force a switchover to', names: 'servers' },
  cancel_recovery: { kind: 'cancel', label: 'Cancel the failover' },
  set_writable: { kind: 'set_writable', label: 'Make the primary writable' },
  force_writable: { kind: 'set_writable', option: 'force', label: 'Make the primary writable with a loss' },
  start_replica: { kind: 'start', label: 'Start replication on', names: 'servers' },
  attach_replica: { kind: 'attach', label: 'Attach', names: 'servers' },
  confirm_data: { kind: 'confirm_data', label: 'Confirm the data of', names: 'servers' },
  rejoin: { kind: 'rejoin', label: 'Rejoin', names: 'servers' },
  discard: { kind: 'rejoin', option: 'discard', label: 'Revert the transactions of', names: 'servers' },
  clone: { kind: 'rejoin', option: 'clone', label: 'Replace the data of', names: 'servers' },
  force_clone: { kind: 'rejoin', option: 'force', label: 'Replace the data of', names: 'servers' },
  resume: { kind: 'resume', label: 'Resume failover' },
  end_downtime: { kind: 'downtime', label: 'End the downtime of', names: 'servers' },
  acknowledge: { kind: 'acknowledge', label: 'Allow failover now' },
  review_loss: { kind: 'acknowledge', label: 'Acknowledge' },
  confirm_fenced: { kind: 'confirm_fenced', label: 'Confirm that ProxySQL is stopped on', names: 'nodes' },
  apply_fixes: { kind: 'fix', cluster: undefined, label: 'Correct the settings' },
  add_appliers: { kind: 'fix', label: 'Correct the settings' },
  manage: { kind: 'manage', label: 'Manage' },
  take_over_site: { kind: 'site_takeover', label: 'Make this site active' },
  rejoin_site: { kind: 'site_rejoin', label: 'Revert the transactions of this site' },
  rebuild_site: { kind: 'site_rebuild', label: 'Rebuild this site' },
  force_rebuild_site: { kind: 'site_rebuild', option: 'force', label: 'Rebuild this site with a loss' },
};

export function AdviceButtons({ advice, cluster }: { advice: Advice; cluster: string }): JSX.Element | null {
  if (advice.kind === 'run_doctor') return <a href="/ui/doctor">Open the doctor</a>;
  if (advice.kind === 'review_operation') return <a href={`${clusterLink(cluster)}#h-operations`}>See the operation</a>;
  const offer = offers[advice.kind];
  if (!offer) return null;
  const { label, names, ...action } = offer;
  const subjects = names ? (advice[names] ?? []) : [''];
  return (
    <>
      {subjects.map((subject) => (
        <ActionButton key={subject} cluster={cluster} {...action} subject={subject}>
          {label}
          {subject && ' '}
          <Name>{subject}</Name>
        </ActionButton>
      ))}
    </>
  );
}

const settling = 2000;

/**
 * Returns the advice to show. In the first moments of an outage, the sidecars have not yet seen
 * enough for an automatic failover. So work for a person has to last before it appears.
 */
export function useSettledAdvice(list: Advice[] = [], since = ''): Advice[] {
  const age = now() - Date.parse(since); // NaN without an outage
  const hasFailover = list.some(({ kind }) => kind === 'failover');
  const isEarly = age < settling && list.some(({ kind }) => kind !== 'wait');
  const mayEnd = hasFailover || isEarly;
  const [hasLasted, setHasLasted] = useState(false);
  useEffect(() => {
    setHasLasted(false);
    if (!mayEnd) return;
    const timer = setTimeout(() => setHasLasted(true), settling);
    return () => clearTimeout(timer);
  }, [mayEnd, hasFailover]);
  const isOldOutage = age > 15 * settling;
  return mayEnd && !hasLasted && !isOldOutage ? list.filter(({ kind }) => kind === 'wait') : list;
}
