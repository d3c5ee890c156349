import { useEffect, useState } from 'preact/hooks';
import type { Status } from '../../monitor/dashboard/documents.ts';
import { LoginButton } from '../client/login.tsx';
import { logOut, session } from '../client/session.ts';
import { linkTo, route } from '../state/route.ts';
import { useShared } from '../state/shared.ts';
import { isDark, switchTheme } from '../state/theme.ts';
import { isFrozen } from '../state/use-document.ts';
import { Badge, Button, Tabs, Text } from './layout.tsx';

export function Header({
  status,
  views,
  current,
}: {
  status: Status | undefined;
  views: string[];
  current: string;
}) {
  const [frozen, dark] = [useShared(isFrozen), useShared(isDark)];
  const { client, user, account } = useShared(session);
  const links = Object.fromEntries(views.map((name) => [name, linkTo(name.toLowerCase())]));
  const [isOpen, setOpen] = useState(false);
  useEffect(() => setOpen(false), [useShared(route)]);
  return (
    <header class={isOpen ? 'open' : ''}>
      <button type="button" class="menu" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        Menu
      </button>
      <div class="identity">
        <strong>tnatsd</strong>
        <Text of={status?.name} />
        {status?.cluster && (
          <Badge>
            <Text of={status.cluster} />
          </Badge>
        )}
      </div>
      <Tabs label="Views" links={links} current={current} onChoose={() => setOpen(false)} />
      <div class="actions">
        <Button class={frozen ? 'primary' : ''} onClick={() => isFrozen.set(!frozen)}>
          {frozen ? 'Unfreeze' : 'Freeze'}
        </Button>
        <Button onClick={switchTheme}>{dark ? 'Light' : 'Dark'}</Button>
        {client && (
          <small class="login">
            <Text of={[user, account].filter(Boolean).join(' in ')} />
          </small>
        )}
        {client && <Button onClick={logOut}>Log out</Button>}
        {status && <LoginButton status={status} />}
      </div>
    </header>
  );
}
