// Adds what the report does beyond reading.
'use strict';
