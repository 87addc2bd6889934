import type { JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import './style/base.css';
import './style/frame.css';
import './style/tables.css';
import './style/cluster.css';
import './style/recovery.css';
import './style/dialog.css';
import { AuditPage } from './audit';
import { ClusterPage } from './cluster';
import { DoctorPage } from './doctor';
import { FleetPage } from './fleet';
import { HistoryPage } from './history';
import { LoginPage } from './login';
import { mount } from './mount';
import { keepPlaces } from './place';
import { RecoveryPage } from './recovery';
import { followLinks, useLocation } from './router';
import { StoresPage } from './stores';

function App(): JSX.Element {
  const { path } = useLocation();
  const before = useRef(path);
  useLayoutEffect(() => {
    // The keyboard and screen readers continue in the new page.
    if (before.current !== path) document.getElementById('main')?.focus({ preventScroll: true });
    before.current = path;
  }, [path]);
  const [, , page, ...rest] = path.split('/');
  const name = decode(rest.join('/').replace(/\/$/, ''));
  switch (page) {
    case 'clusters':
      return name ? <ClusterPage key={name} name={name} /> : <FleetPage />;
    case 'recoveries':
      return name ? <RecoveryPage key={name} id={name} /> : <HistoryPage />;
    case 'history':
      return <HistoryPage />;
    case 'audit':
      return <AuditPage />;
    case 'stores':
      return <StoresPage />;
    case 'doctor':
      return <DoctorPage />;
    case 'login':
      return <LoginPage />;
    default:
      return <FleetPage />;
  }
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

followLinks();
keepPlaces();
mount(document.getElementById('app')!, App);
