// Starts the UI, and starts it again after an error. A page that cannot draw itself any more would
// keep showing its last state as live.
import { type ComponentType, type JSX, render } from 'preact';
import { useErrorBoundary } from 'preact/hooks';

const restartTime = 2000;

export function mount(place: HTMLElement, App: ComponentType): void {
  const root = document.createElement('div');
  const restart = (error: unknown): void => {
    console.error(error);
    if (!root.isConnected) return;
    place.replaceChildren('This page has failed, and starts again. Meanwhile, use the command: remora status');
    document.title = 'Remora';
    setTimeout(() => mount(place, App), restartTime);
  };
  function Guarded(): JSX.Element | null {
    const hasFailed = useErrorBoundary(restart)[0] !== undefined;
    return hasFailed ? null : <App />;
  }
  place.replaceChildren(root);
  render(<Guarded />, root);
}
