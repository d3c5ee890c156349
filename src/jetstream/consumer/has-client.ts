export interface Served {
  readonly leader:
    | {
        readonly push: { readonly active: boolean } | null;
        readonly pull: { readonly waiting: { readonly size: number } } | null;
      }
    | undefined;
}

/** Whether somebody listens to the consumer on this server, or has a pull request waiting. */
export const hasClient = ({ leader }: Served): boolean =>
  leader?.push?.active === true || (leader?.pull?.waiting.size ?? 0) > 0;
