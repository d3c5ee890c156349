/** Reads the XML of responses. The parser refuses all that is not well-formed, and expands no entities that a document defines. */
import { isUtf8 } from 'node:buffer';
import { parseXml, XmlElement } from '@rgrove/parse-xml';

export type { XmlElement };

/** Undefined: it is not a complete XML document. The parser's error is dropped, because it quotes the document. */
export function rootOf(body: Buffer): XmlElement | undefined {
  if (!isUtf8(body)) return undefined;
  try {
    return parseXml(body.toString()).root ?? undefined;
  } catch {
    return undefined;
  }
}

export function childrenOf(parent: XmlElement, name: string): XmlElement[] {
  return parent.children.filter(
    (child): child is XmlElement => child instanceof XmlElement && child.name === name,
  );
}

/** Undefined unless exactly one child has this name, and it contains only text. */
export function textOf(parent: XmlElement, name: string): string | undefined {
  const [child, other] = childrenOf(parent, name);
  if (child === undefined || other !== undefined) return undefined;
  return child.children.some((inner) => inner instanceof XmlElement) ? undefined : child.text;
}
