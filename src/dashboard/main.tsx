/** The dashboard's page: the frame, and which view an address shows. */
import { type ComponentType, render } from 'preact';
import { useEffect, useErrorBoundary } from 'preact/hooks';
import type { Status } from '../monitor/dashboard/documents.ts';
import { Data } from './client/data.tsx';
import { Messages } from './client/messages.tsx';
import { keepLoginOverReloads } from './client/session.ts';
import { Dialog } from './parts/dialog.tsx';
import { ScopeNote } from './parts/findings.tsx';
import { Header } from './parts/header.tsx';
import { Health } from './parts/health.tsx';
import { Problem } from './parts/layout.tsx';
import { route, type ViewProps } from './state/route.ts';
import { useShared } from './state/shared.ts';
import { useFindings } from './state/use-findings.ts';
import { useServer } from './state/use-server.ts';
import { Connections } from './views/connections.tsx';
import { Consumers } from './views/consumers.tsx';
import { Findings } from './views/findings.tsx';
import { Overview } from './views/overview.tsx';
import { Servers } from './views/servers.tsx';
import { Streams } from './views/streams.tsx';
import { Subjects } from './views/subjects.tsx';

const views = new Map<string, ComponentType<ViewProps>>(
  Object.entries({
    Overview,
    Findings,
    Connections,
    Subjects,
    Streams,
    Consumers,
    Servers,
    Messages,
    Data,
  }),
);

/** Their content may be that of the whole cluster. */
const surveyedViews = ['Overview', 'Findings', 'Streams', 'Consumers', 'Servers'];

function App() {
  const { view, args } = useShared(route);
  const server = useServer();
  const findings = useFindings();
  const names = [...views.keys()];
  const current = names.find((name) => name.toLowerCase() === view) ?? 'Overview';
  const address = `${current}?${args}`;
  useEffect(() => {
    // The link that led here is gone, and the keyboard's place with it.
    if (server.status && document.activeElement === document.body)
      document.querySelector('main')?.focus({ preventScroll: true });
  }, [address]);
  return (
    <>
      <Header status={server.status} views={names} current={current} />
      <main tabIndex={-1}>
        <h1 class="unseen">{current}</h1>
        <Health
          server={server}
          findings={findings}
          always={current === 'Overview'}
          listedMax={listedOnTop.get(current) ?? 1}
          isOfAsset={surveyedViews.includes(current) && args.has('stream')}
        />
        {surveyedViews.includes(current) && <ScopeNote />}
        {server.status && <View key={address} name={current} status={server.status} args={args} />}
      </main>
      <Dialog />
    </>
  );
}

/** How many findings stand on top; of other views, one. */
const listedOnTop = new Map([
  ['Overview', 5],
  ['Findings', 0],
]);

function View({ name, ...props }: { name: string; status: Status; args: URLSearchParams }) {
  const [error] = useErrorBoundary();
  const Chosen = views.get(name)!;
  return error ? <Problem text={`This page cannot be shown: ${error}`} /> : <Chosen {...props} />;
}

keepLoginOverReloads();
render(<App />, document.getElementById('app')!);
