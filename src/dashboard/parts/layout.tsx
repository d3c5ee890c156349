/** The small pieces that every view is made of. */
import type { ComponentChildren } from 'preact';
import { visible } from '../format.ts';

export type Tone = 'good' | 'warn' | 'bad' | 'plain';

interface Parent {
  children?: ComponentChildren;
}

/** All that users wrote goes through here: on one line, or with `whole` on as many as it needs. */
export function Text({ of = '', whole = false }: { of: string | undefined; whole?: boolean }) {
  if (whole) return <bdi class="whole">{visible(of, 8192)}</bdi>;
  return (
    <bdi class="line" title={of.length > 8 ? visible(of, 1024) : undefined}>
      {visible(of, 120)}
    </bdi>
  );
}

export function Link({ to, text }: { to: string; text: string }) {
  return (
    <a href={to}>
      <Text of={text} />
    </a>
  );
}

export function Button({
  children,
  ...rest
}: Parent & { onClick(): void; class?: string; disabled?: boolean }) {
  return (
    <button type="button" {...rest}>
      {children}
    </button>
  );
}

export function Badge({ tone = 'plain', children }: Parent & { tone?: Tone }) {
  return <span class={`badge ${tone}`}>{children}</span>;
}

export function Card({
  title,
  tools,
  children,
}: Parent & { title: string; tools?: ComponentChildren }) {
  return (
    <section class="card">
      <div class="bar">
        <h2>
          <Text of={title} />
        </h2>
        {tools}
      </div>
      {children}
    </section>
  );
}

export function Note({ children }: Parent) {
  return <p class="note">{children}</p>;
}

export function Problem({ text }: { text: string | undefined }) {
  return text ? (
    <p class="problem bad" role="alert">
      <Text of={text} whole />
    </p>
  ) : null;
}

function Folded({ text }: { text: string }) {
  const whole = <Text of={text} whole />;
  if (text.length <= 120) return whole;
  return (
    <details>
      <summary>
        <Text of={text} />
      </summary>
      {whole}
    </details>
  );
}

/** Those that are empty are left out. */
export function Facts({
  of,
  large = false,
}: {
  of: Record<string, ComponentChildren>;
  large?: boolean;
}) {
  const facts = Object.entries(of).filter(([, value]) => value);
  return (
    <dl class={large ? 'tiles' : 'facts'}>
      {facts.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{typeof value === 'string' ? <Folded text={value} /> : value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** Links by their labels. */
export function Tabs({
  label,
  links,
  current,
  onChoose,
}: {
  label: string;
  links: Record<string, string>;
  current: string;
  onChoose?: () => void;
}) {
  return (
    <nav aria-label={label}>
      {Object.entries(links).map(([name, href]) => (
        <a
          key={name}
          href={href}
          onClick={onChoose}
          aria-current={name === current ? 'page' : undefined}
        >
          {name}
        </a>
      ))}
    </nav>
  );
}

/** A bar beside a number that says the same. */
export function Share({ part, of }: { part: number; of: number }) {
  const width = `${Math.min(100, (part * 100) / (of || 1))}%`;
  return (
    <span class="share">
      <span style={{ width }} />
    </span>
  );
}
