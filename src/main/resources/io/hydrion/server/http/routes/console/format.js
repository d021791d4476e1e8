// Human-readable numbers. A missing value is shown as a dash.

const unlessMissing = format => value => (value == null || Number.isNaN(value) ? '–' : format(value));
const short = value => value.toLocaleString('en', Math.abs(value) < 100 ? {maximumSignificantDigits: 3} : {maximumFractionDigits: 0});

function scaled(value, base, units) {
  let unit = 0;
  for (; Math.abs(value) >= base && unit < units.length - 1; unit++) {
    value /= base;
  }
  return short(value) + units[unit];
}

export const count = unlessMissing(value => value.toLocaleString('en'));
export const counted = (value, noun) => `${count(value)} ${noun}${value === 1 ? '' : 's'}`;
export const compact = unlessMissing(value => scaled(Number(value), 1000, ['', 'k', 'M', 'G', 'T']));
export const size = unlessMissing(value => scaled(Number(value), 1024, [' B', ' KB', ' MB', ' GB', ' TB']));
export const nanos = unlessMissing(value => scaled(Number(value), 1000, [' ns', ' µs', ' ms', ' s']));
export const percent = unlessMissing(share => share.toLocaleString('en', {style: 'percent', maximumFractionDigits: 1}));
export const clock = millis => new Date(millis).toLocaleTimeString('en-GB');
export const preciseClock = millis => `${clock(millis)}.${String(Math.floor(millis % 1000)).padStart(3, '0')}`;
export const dateTime = millis => new Date(millis).toLocaleString('sv'); // as in ISO 8601

/**
 * The shortest text that reads back as the same float, without an exponent from 0.000001 to 1e21.
 * The server writes floats as Redis does, which gives an exponent even to 187588.88999999623.
 */
export const float = text => (/\d/.test(text) && text !== '-0' ? String(Number(text)) : text);

/** Rounds a float to 11 digits if the rest looks like the error of a long sum: 187588.88999999623 becomes 187588.89. */
export function denoised(text) {
  const number = Number(text);
  const rounded = Number(number.toPrecision(11));
  return !Number.isInteger(number) && Math.abs(rounded - number) < Math.abs(number) * 1e-13 ? String(rounded) : text;
}

/** An exact number with all its digits, which a double could not hold. A whole one is not grouped, since it may be a year or an ID. */
export const decimal = text => text.replace(/\d+(?=\.)/, digits => count(BigInt(digits)));

/** Rounds the floating-point numbers of a column, given as text, to the same decimal places: at most 4, or 2 if some are large. */
export function rounder(column) {
  const numbers = column.filter(text => text !== null).map(Number).filter(Number.isFinite);
  const most = numbers.some(number => Math.abs(number) >= 1000) ? 2 : 4;
  const places = [0, 2].find(fewer => numbers.every(number => +number.toFixed(fewer) === +number.toFixed(most))) ?? most;
  const fixed = new Intl.NumberFormat('en', {minimumFractionDigits: places, maximumFractionDigits: places, useGrouping: places > 0 || 'min2'});
  return text => {
    const magnitude = Math.abs(Number(text));
    return !Number.isFinite(magnitude) ? text
      : magnitude >= 1e18 || (magnitude > 0 && magnitude < 10 ** -most) ? Number(text).toExponential(2) : fixed.format(text);
  };
}

const TIME_UNITS = [['d', 86400e3, Infinity], ['h', 3600e3, 24], ['m', 60e3, 60], ['s', 1e3, 60], ['ms', 1, 1000]];

/** A duration without rounding, as suits a setting: "1h", or "1m 30s". */
export const exactDuration = unlessMissing(millis => TIME_UNITS.flatMap(([unit, length, limit]) => {
  const amount = Math.floor(Number(millis) / length) % limit;
  return amount ? count(amount) + unit : [];
}).join(' ') || '0s');

export const duration = unlessMissing(millis => {
  const seconds = Math.round(Number(millis) / 1000);
  const [days, hours, minutes] = [seconds / 86400, (seconds / 3600) % 24, (seconds / 60) % 60].map(Math.floor);
  return days ? `${days}d ${hours}h` : hours ? `${hours}h ${minutes}m` : minutes ? `${minutes}m ${seconds % 60}s` : `${seconds}s`;
});
