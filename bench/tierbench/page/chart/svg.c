/* Writes the SVG shapes and texts of charts, estimates text widths, and spreads labels so that they
 * do not overlap. */
#include "tierbench/page/chart/svg.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#define COLOURS 9
#define DASHES  5

/* Font size for width estimates: the real 13 pixels, plus a margin for fonts wider than Helvetica.
 */
#define EM 13.6

struct svg_style svg_style_of(size_t index)
{
    struct svg_style style = {.shape = (enum svg_shape)(index % SVG_SHAPES)};

    snprintf(style.classes, sizeof(style.classes), "colour%zu dash%zu", index % COLOURS,
             index % DASHES);
    return style;
}

double svg_width(enum svg_size size)
{
    return size == SVG_SIZE_WIDE ? SVG_WIDE : SVG_NARROW;
}

void svg_begin(struct page *page, enum svg_size size, double height, const char *description)
{
    static const char *const classes[] = {"wide", "narrow", "small"};

    fprintf(page->out, "<svg class=\"%s\" viewBox=\"0 0 %.0f %.0f\" role=\"img\" aria-label=\"",
            classes[size], svg_width(size), height);
    html_text(page, description);
    fputs("\">\n", page->out);
}

void svg_end(struct page *page)
{
    fputs("</svg>\n", page->out);
}

/* Estimates the width in pixels of the character at `text`. Returns 0 for a UTF-8 continuation
 * byte. */
static double byte_width(const char *text)
{
    unsigned char byte = (unsigned char)*text;

    if (byte >= 0x80) {
        if (strncmp(text, "\xc2\xa0", 2) == 0) {
            return 0.28 * EM;
        }
        if (strncmp(text, "µ", 2) == 0 || strncmp(text, "−", 3) == 0) {
            return 0.6 * EM;
        }
        if (byte < 0xc0) {
            return 0;
        }
        if (byte < 0xe0) {
            return 0.85 * EM;
        }
        return (byte < 0xf0 ? 1.05 : 1.3) * EM;
    }
    if (strchr("iljftI.,:;'|!/ ", byte) != NULL) {
        return 0.29 * EM;
    }
    if (strchr("r()[]-", byte) != NULL) {
        return 0.35 * EM;
    }
    if (strchr("mwMW@%", byte) != NULL || byte < ' ' || byte == 0x7f) {
        return (byte == 'w' ? 0.74 : 0.97) * EM;
    }
    return (byte >= 'A' && byte <= 'Z' ? 0.75 : 0.57) * EM;
}

double svg_text_width(const char *text)
{
    double width = 0;

    for (; *text != '\0'; text++) {
        width += byte_width(text);
    }
    return width;
}

/* Writes a text with its middle replaced by an ellipsis, to fit `width_max`. Both ends stay,
 * because names often differ only at their end. */
static void write_shortened(struct page *page, const char *text, double width_max)
{
    char head[256];
    const char *tail = text + strlen(text);
    double half = (width_max - EM) / 2, width = 0;
    size_t n = 0;

    while (n < sizeof(head) - 1 && text[n] != '\0' && (width += byte_width(text + n)) <= half) {
        n++;
    }
    while (n > 0 && (text[n] & 0xc0) == 0x80) {
        n--;
    }
    memcpy(head, text, n);
    head[n] = '\0';
    width = 0;
    for (const char *at = tail - 1; at > text + n && (width += byte_width(at)) <= half; at--) {
        tail = (*at & 0xc0) == 0x80 ? tail : at;
    }
    html_text(page, head);
    fputs("…", page->out);
    html_text(page, tail);
    html_element(page, "title", text);
}

void svg_text(struct page *page, double x, double y, enum svg_anchor anchor, const char *classes,
              const char *text, double width_max)
{
    static const char *const anchors[] = {"", " middle", " end"};

    fprintf(page->out, "<text class=\"%s%s\" x=\"%.1f\" y=\"%.1f\">", classes, anchors[anchor], x,
            y + 4.5);
    if (svg_text_width(text) <= width_max + 0.01) {
        html_text(page, text);
    } else {
        write_shortened(page, text, width_max);
    }
    fputs("</text>\n", page->out);
}

void svg_line(struct page *page, double x1, double y1, double x2, double y2, const char *classes)
{
    fprintf(page->out, "<path class=\"%s\" d=\"M%.1f %.1fL%.1f %.1f\"/>\n", classes, x1, y1, x2,
            y2);
}

void svg_mark(struct page *page, double x, double y, enum svg_shape shape, const char *classes,
              const char *title)
{
    /* SVG paths of the shapes, relative to their centre. They are sized to look equally large. */
    static const char *const outlines[SVG_SHAPES] = {
        [SVG_CIRCLE] = "m-4 0a4 4 0 1 0 8 0a4 4 0 1 0-8 0z",
        [SVG_SQUARE] = "m-3.6-3.6h7.2v7.2h-7.2z",
        [SVG_TRIANGLE] = "m0-5.2l4.9 8.6h-9.8z",
        [SVG_DIAMOND] = "m0-5l5 5-5 5-5-5z",
        [SVG_WEDGE] = "m0 5.2l4.9-8.6h-9.8z",
        [SVG_PLUS] = "m-1.6-4.9h3.2v3.3h3.3v3.2h-3.3v3.3h-3.2v-3.3h-3.3v-3.2h3.3z",
        [SVG_CROSS] = "m0-2l3-3 2 2-3 3 3 3-2 2-3-3-3 3-2-2 3-3-3-3 2-2z",
        [SVG_STAR] = "m0-6l1.7 3.7 4 .4-3 2.8.8 4-3.5-2-3.5 2 .8-4-3-2.8 4-.4z",
        [SVG_ARROW] = "m5.2 0l-8.6 4.9v-9.8z",
    };

    fprintf(page->out, "<path class=\"%s\" d=\"M%.1f %.1f%s\">", classes, x, y, outlines[shape]);
    if (title != NULL) {
        html_element(page, "title", title);
    }
    fputs("</path>\n", page->out);
}

static int by_wanted_place(const void *first, const void *second)
{
    const struct svg_place *a = first, *b = second;

    if (a->wanted != b->wanted) {
        return a->wanted < b->wanted ? -1 : 1;
    }
    return a->index < b->index ? -1 : a->index > b->index;
}

/* Moves the labels at least `gap` apart, by isotonic regression. After subtracting i * gap from
 * position i, the only constraint is that positions do not decrease. The closest solution splits
 * the labels into groups of neighbours, and gives each group its mean position. A group takes as
 * many labels as make its mean smallest. */
void svg_spread(struct svg_place *places, size_t n, double gap, double first, double last)
{
    qsort(places, n, sizeof(*places), by_wanted_place);
    for (size_t begin = 0, end = 0; begin < n; begin = end) {
        double sum = 0, least = INFINITY;
        end = begin + 1;
        for (size_t i = begin; i < n; i++) {
            sum += places[i].wanted - gap * (double)i;
            if (sum / (double)(i - begin + 1) <= least) {
                least = sum / (double)(i - begin + 1);
                end = i + 1;
            }
        }
        least = fmax(first, fmin(least, last - gap * (double)(n - 1)));
        for (size_t i = begin; i < end; i++) {
            places[i].given = least + gap * (double)i;
        }
    }
}
