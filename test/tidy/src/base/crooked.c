// rule: format
int   sk_crooked( void ) ;
