import { Shared } from './shared.ts';

/** The same width as in the style sheets. */
const phone = matchMedia('(width < 44rem)');

export const isPhone = new Shared(phone.matches);
phone.addEventListener('change', () => isPhone.set(phone.matches));
