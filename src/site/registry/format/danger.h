// A *danger* is a binary sensor of one of these classes while it is on. See site/series/state/stamps.h.
#ifndef SK_SITE_REGISTRY_FORMAT_DANGER_H
#define SK_SITE_REGISTRY_FORMAT_DANGER_H

#define SK_DANGER_CLASSES "moisture smoke gas carbon_monoxide safety" // it decides outcomes

#endif
