// Looks at a report from inside the browser. Each check returns its faults as a list of texts.
'use strict';

const CONTRAST_MIN = 4.5;
const DATA = '.mark, .bar, .area';

function visibleCharts() {
  return [...document.querySelectorAll('svg')].filter((chart) => chart.checkVisibility());
}

/** @param {Element} chart */
function nameOf(chart) {
  return `${chart.closest('figure')?.id} (${chart.ariaLabel})`;
}

/**
 * @param {DOMRect} a
 * @param {DOMRect} b
 */
function overlap(a, b) {
  return a.left < b.right - 0.5 && b.left < a.right - 0.5 && a.top < b.bottom - 1 && b.top < a.bottom - 1;
}

/**
 * @param {DOMRect} box
 * @param {DOMRect} frame
 */
function within(box, frame) {
  return box.left > frame.left - 1 && box.right < frame.right + 1 &&
    box.top > frame.top - 1 && box.bottom < frame.bottom + 1;
}

/** @param {SVGSVGElement} chart */
function chartFaults(chart) {
  const faults = [];
  const frame = chart.getBoundingClientRect();
  const texts = [...chart.querySelectorAll('text')];
  const boxes = texts.map((text) => text.getBoundingClientRect());
  boxes.forEach((box, i) => {
    if (!within(box, frame)) {
      faults.push(`"${texts[i].textContent}" leaves the frame`);
    }
    const other = boxes.findIndex((earlier, j) => j < i && overlap(earlier, box));
    if (other >= 0) {
      faults.push(`"${texts[i].textContent}" overlaps "${texts[other].textContent}"`);
    }
  });
  const marks = [...chart.querySelectorAll(DATA)];
  if (marks.length === 0 || marks.some((mark) => !within(mark.getBoundingClientRect(), frame))) {
    faults.push('no marks, or some outside the frame');
  }
  if (new Set([...chart.querySelectorAll('.tick')].map((tick) => tick.textContent)).size < 2) {
    faults.push('no axis');
  }
  if (13 * frame.width / chart.viewBox.baseVal.width < 10) {
    faults.push('texts are too small');
  }
  return faults.map((fault) => `${nameOf(chart)}: ${fault}`);
}

function layoutFaults() {
  const faults = visibleCharts().flatMap(chartFaults);
  if (document.documentElement.scrollWidth > innerWidth) {
    faults.push('the page is wider than the window');
  }
  for (const figure of document.querySelectorAll('figure')) {
    if (!figure.querySelector('tbody td') || !figure.querySelector('svg title')) {
      faults.push(`${figure.id} lacks its numbers`);
    }
    faults.push(...(figure.innerHTML.match(/.{0,40}(?<![a-z])(nan|inf|undefined)(?![a-z]).{0,40}/gi) ?? []).slice(0, 1));
  }
  return faults;
}

/** @param {ArrayLike<number>} colour Red, green and blue, from 0 to 255 */
function luminance(colour) {
  return [0.2126, 0.7152, 0.0722].reduce((sum, weight, i) => {
    const value = colour[i] / 255;
    return sum + weight * (value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4);
  }, 0);
}

/**
 * @param {number} a
 * @param {number} b
 */
function contrast(a, b) {
  return (Math.max(a, b) + 0.05) / (Math.min(a, b) + 0.05);
}

/** @param {string} text Such as "rgb(1, 2, 3)" */
function parseColour(text) {
  return (text.match(/[\d.]+/g) ?? []).map(Number);
}

/**
 * @param {Element} element
 * @returns {number}
 */
function backgroundLuminance(element) {
  const colour = parseColour(getComputedStyle(element).backgroundColor);
  return colour[3] === 0 && element.parentElement ? backgroundLuminance(element.parentElement) : luminance(colour);
}

function contrastFaults() {
  return [...document.querySelectorAll('main :not(script, title)')]
    .filter((element) => element.firstChild instanceof Text && element.firstChild.data.trim() !== '')
    .filter((element) => {
      const style = getComputedStyle(element);
      const ink = luminance(parseColour(element instanceof SVGElement ? style.fill : style.color));
      return contrast(ink, backgroundLuminance(element)) < CONTRAST_MIN;
    })
    .map((element) => `"${element.textContent}" is faint`);
}

/**
 * Checks that a screenshot of the whole page has the right paper, and ink where the marks are.
 * @param {string} png In base64
 * @param {boolean} dark
 */
async function screenshotFaults(png, dark) {
  const image = await createImageBitmap(new Blob([Uint8Array.from(atob(png), (byte) => byte.charCodeAt(0))]));
  const canvas = new OffscreenCanvas(image.width, image.height).getContext('2d', { willReadFrequently: true });
  if (!canvas) {
    return ['no canvas'];
  }
  canvas.drawImage(image, 0, 0);
  const paper = luminance(canvas.getImageData(2, 2, 1, 1).data);
  /** @param {Element} mark */
  const hasInk = (mark) => {
    const box = mark.getBoundingClientRect();
    const row = canvas.getImageData(box.x + scrollX, box.y + scrollY + box.height / 2, box.width + 1, 1).data;
    return box.height > 3 && row.some((_, i) => i % 4 === 0 && contrast(luminance(row.subarray(i)), paper) > 1.25);
  };
  const faults = visibleCharts()
    .filter((chart) => ![...chart.querySelectorAll(DATA)].some(hasInk))
    .map((chart) => `${nameOf(chart)} has no ink`);
  return (dark ? paper < 0.05 : paper > 0.9) ? faults : [...faults, `the paper has a luminance of ${paper}`];
}

/** @param {string} selector */
function textsOf(selector) {
  return [...document.querySelectorAll(selector)].map((element) => element.textContent?.replaceAll('\u00a0', ' '));
}
