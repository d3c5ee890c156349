import type { ViewProps } from '../state/route.ts';
import { ConsumerList } from './consumer-list.tsx';
import { ConsumerPage } from './consumer-page.tsx';

export function Consumers({ status, args }: ViewProps) {
  const text = (name: string): string => args.get(name) ?? '';
  const [consumer, down] = [text('consumer'), text('down')];
  if (consumer === '') return <ConsumerList status={status} args={down ? { down } : {}} />;
  const named = { account: text('account'), stream: text('stream'), consumer };
  return <ConsumerPage status={status} args={named} />;
}
