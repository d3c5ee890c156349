/** Light or dark: as the system is, until the user chooses. The only thing that the page stores for good. */
import { Shared } from './shared.ts';

const storageKey = 'tnatsd-theme';
const system = matchMedia('(prefers-color-scheme: dark)');

export const isDark = new Shared(false);

/** Browsers that block cookies throw. */
function storage(): Storage | undefined {
  try {
    return localStorage;
  } catch {
    return undefined;
  }
}

function show(chosen = storage()?.getItem(storageKey)): void {
  const dark = chosen ? chosen === 'dark' : system.matches;
  document.documentElement.classList.toggle('dark', dark);
  isDark.set(dark);
}

export function switchTheme(): void {
  const chosen = isDark.value ? 'light' : 'dark';
  show(chosen);
  if (isDark.value === system.matches) storage()?.removeItem(storageKey);
  else storage()?.setItem(storageKey, chosen);
}

system.addEventListener('change', () => show());
show();
