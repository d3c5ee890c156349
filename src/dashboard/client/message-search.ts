/** What the user looks for in a stream. It is part of the page's address, and decides both what is listed and what is sent back. */
import { checkedSubject, type Message } from './message.ts';

/** Each as it was typed, or empty. */
export interface MessageSearch {
  subject: string;
  text: string;
  /** A sequence. */
  from: string;
  /** A time. */
  since: string;
}

export function searchOf(args: URLSearchParams): MessageSearch {
  const read = (name: keyof MessageSearch): string => args.get(name)?.trim() ?? '';
  return { subject: read('subject'), text: read('text'), from: read('from'), since: read('since') };
}

export const filterOf = ({ subject }: MessageSearch): string => checkedSubject(subject || '>');

export function hasText({ subject, headers, data }: Message, { text }: MessageSearch): boolean {
  if (text === '') return true;
  const whole = `${subject}\n${headers}\n${new TextDecoder().decode(data)}`;
  return whole.toLowerCase().includes(text.toLowerCase());
}
