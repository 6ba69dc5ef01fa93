-- Follows functions.sql. An empty line would end the command.
CREATE OR REPLACE FUNCTION pg_catalog.age(timestamptz) RETURNS interval LANGUAGE sql STABLE STRICT
    RETURN age("current_date"()::timestamptz, $1);
CREATE OR REPLACE FUNCTION pg_catalog.age(timestamp) RETURNS interval LANGUAGE sql STABLE STRICT
    RETURN age("current_date"()::timestamp, $1);
ALTER FUNCTION pg_catalog.timeofday() RENAME TO real_timeofday;
CREATE FUNCTION pg_catalog.timeofday() RETURNS text LANGUAGE sql
    RETURN to_char(clock_timestamp(), 'Dy Mon DD HH24:MI:SS.US YYYY TZ');
-- See SessionTimeouts.
ALTER FUNCTION pg_catalog.set_config(text, text, bool) RENAME TO real_set_config;
ALTER FUNCTION pg_catalog.current_setting(text) RENAME TO real_current_setting;
ALTER FUNCTION pg_catalog.current_setting(text, bool) RENAME TO real_current_setting;
CREATE FUNCTION pg_catalog.simulated_parameter(name text) RETURNS text LANGUAGE sql IMMUTABLE
    RETURN CASE WHEN lower(name) IN ('statement_timeout', 'lock_timeout', 'idle_in_transaction_session_timeout')
        THEN 'simulated.' || name ELSE name END;
CREATE FUNCTION pg_catalog.set_config(text, text, bool) RETURNS text LANGUAGE sql
    RETURN real_set_config(simulated_parameter($1), $2, $3);
CREATE FUNCTION pg_catalog.current_setting(text, bool = false) RETURNS text LANGUAGE sql STABLE
    RETURN real_current_setting(simulated_parameter($1), $2);
-- SqlRewriter turns CREATE EXTENSION into this call, for extensions that need a superuser but reach no file or server.
CREATE PROCEDURE pg_catalog.simulated_extension(
    extension text, may_exist bool, in_schema text, in_version text, cascades bool)
LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    IF extension !~ '^({extensions})$' THEN
        RAISE insufficient_privilege USING MESSAGE = 'The simulator does not install the extension ' || extension;
    END IF;
    EXECUTE pg_catalog.concat_ws(' ', 'CREATE EXTENSION', CASE WHEN may_exist THEN 'IF NOT EXISTS' END,
        pg_catalog.quote_ident(extension), 'SCHEMA ' || pg_catalog.quote_ident((pg_catalog.parse_ident(in_schema))[1]),
        'VERSION ' || pg_catalog.quote_literal(in_version), CASE WHEN cascades THEN 'CASCADE' END);
    UPDATE pg_catalog.pg_extension SET extowner = pg_catalog.quote_ident(session_user)::regrole
        WHERE extowner = current_user::regrole AND extname <> 'plpgsql';
END $$;
