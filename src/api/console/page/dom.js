// Elements are made and updated here, and nowhere else. A string is always text, never markup.

/** @typedef {Node | string | number | null | undefined | false | Children} Child */
/** @typedef {Child[]} Children */
/** @typedef {(event: any) => unknown} Listener */
/** @typedef {Record<string, string | number | boolean | null | undefined | Listener>} Attributes */

const SVG_TAGS = new Set(['svg', 'g', 'path', 'rect', 'line', 'circle', 'text', 'tspan', 'title']);
/** @type {WeakMap<EventTarget, Record<string, Listener>>} */
const listeners = new WeakMap();
/** @type {WeakSet<Node>} */
const kept = new WeakSet();
/**
 * Maps each placeholder to the element, marked by `keep`, that it stands for.
 * @type {WeakMap<Node, Node>}
 */
const originals = new WeakMap();

/** @this {EventTarget} @param {Event} event */
function dispatch(event) {
  listeners.get(this)?.[event.type]?.(event);
}

/** @param {Element} element @param {Record<string, Listener>} byType */
function listen(element, byType) {
  listeners.set(element, byType);
  for (const type of Object.keys(byType)) element.addEventListener(type, dispatch);
}

/** @param {Child} child @returns {Node[]} */
function nodesOf(child) {
  if (Array.isArray(child)) return child.flatMap(nodesOf);
  if (child === null || child === undefined || child === false || child === '') return [];
  return [child instanceof Node ? child : new Text(String(child))];
}

/**
 * Returns a placeholder for an element marked by `keep`. The element would lose its focus if it moved into the
 * temporary tree that `update` reads. It moves only if that tree itself ends up in the page.
 * @param {Node} node
 */
function standInFor(node) {
  const standIn = new Comment();
  originals.set(standIn, node);
  queueMicrotask(() => standIn.isConnected && standIn.replaceWith(node));
  return standIn;
}

/**
 * Makes an element. A function among the attributes is a listener, and `--name` is a CSS variable.
 * Attributes and children that are false, null or undefined are left out.
 * @template {string} Name
 * @param {Name} name the tag and its classes, such as "td.n"
 * @param {Attributes | null} [attributes]
 * @param {Children} children
 * @returns {(Name extends `${infer Tag}.${string}` ? Tag : Name) extends infer Known extends
 *   keyof HTMLElementTagNameMap ? HTMLElementTagNameMap[Known] : HTMLElement}
 */
export function h(name, attributes, ...children) {
  const [tag, ...classes] = name.split('.').filter(Boolean);
  const element = SVG_TAGS.has(tag)
    ? document.createElementNS('http://www.w3.org/2000/svg', tag) : document.createElement(tag);
  element.classList.add(...classes);
  if (tag === 'button') element.setAttribute('type', 'button');
  for (const [key, value] of Object.entries(attributes ?? {})) {
    if (value === null || value === undefined || value === false) continue;
    if (typeof value === 'function') listen(element, {...listeners.get(element), [key]: value});
    else if (key.startsWith('--')) element.style.setProperty(key, String(value));
    else element.setAttribute(key, String(value));
  }
  for (const node of nodesOf(children)) element.append(kept.has(node) && node.isConnected ? standInFor(node) : node);
  return /** @type {any} */ (element);
}

/**
 * Marks an element that its maker refers to later: `update` inserts this very element, and never patches it.
 * @template {Node} Kept @param {Kept} element
 */
export function keep(element) {
  kept.add(element);
  return element;
}

/**
 * Returns the key by which `update` pairs an old node with a new one.
 * @param {Node} node
 */
function kindOf(node) {
  if (kept.has(node)) return node;
  return node instanceof Element ? `${node.nodeName} ${node.getAttribute('data-id')}` : node.nodeName;
}

/** @param {Node} node @param {Node} model */
function patch(node, model) {
  if (node instanceof Text) {
    if (node.nodeValue !== model.nodeValue) node.nodeValue = model.nodeValue;
    return;
  }
  const [element, wanted] = /** @type {HTMLElement[]} */ ([node, model]);
  for (const name of element.getAttributeNames()) {
    if (!wanted.hasAttribute(name) && name !== 'open') element.removeAttribute(name);
  }
  for (const {name, value} of wanted.attributes) {
    if (element.getAttribute(name) === value) continue;
    // The content security policy forbids the attribute, but not the property.
    if (name === 'style') element.style.cssText = value;
    else element.setAttribute(name, value);
  }
  listen(element, listeners.get(wanted) ?? {});
  update(element, Array.from(wanted.childNodes, child => originals.get(child) ?? child));
}

/**
 * Gives `parent` these children by patching the present ones, so that focus, selection and scrolling stay.
 * Siblings of one tag are paired in order, or by their `data-id`.
 * @param {Element} parent @param {Children} children
 */
export function update(parent, ...children) {
  /** @type {Map<unknown, ChildNode[]>} */
  const unused = new Map();
  for (const node of parent.childNodes) {
    const kind = kindOf(node);
    if (!unused.get(kind)?.push(node)) unused.set(kind, [node]);
  }
  const nodes = nodesOf(children).map(model => {
    const node = unused.get(kindOf(model))?.shift() ?? model;
    if (node !== model) patch(node, model);
    return node;
  });
  for (const node of [...unused.values()].flat()) node.remove();
  let place = parent.firstChild;
  for (const node of nodes) {
    if (node === place) place = place.nextSibling;
    else parent.insertBefore(node, place);
  }
}

/** Loads a stylesheet. Await it at the top of a module. @param {string} path relative to this file */
export function stylesheet(path) {
  return new Promise((load, error) => {
    document.head.append(h('link', {rel: 'stylesheet', href: new URL(path, import.meta.url).href, load, error}));
  });
}
