-- Replaces the functions that read the real clock or real random numbers. The server calls built-in functions without
-- a look at their definitions, so the old ones get other names. An empty line would end the command.
ALTER FUNCTION pg_catalog.now() RENAME TO real_now;
ALTER FUNCTION pg_catalog.transaction_timestamp() RENAME TO real_transaction_timestamp;
ALTER FUNCTION pg_catalog.statement_timestamp() RENAME TO real_statement_timestamp;
ALTER FUNCTION pg_catalog.clock_timestamp() RENAME TO real_clock_timestamp;
ALTER FUNCTION pg_catalog.gen_random_uuid() RENAME TO real_gen_random_uuid;
ALTER FUNCTION pg_catalog.pg_sleep(float8) RENAME TO real_pg_sleep;
-- PostgresControl writes three times for each process: of its transaction, of its statement, and the present one.
CREATE FUNCTION pg_catalog.simulated_clock(which int) RETURNS timestamptz LANGUAGE plpgsql SECURITY DEFINER AS $$
DECLARE
    pid int = CASE WHEN session_user = 'simulator_admin' THEN 0 ELSE pg_catalog.pg_backend_pid() END;
BEGIN
    RETURN pg_catalog.pg_read_file('simulated_clocks', (pid * 3::int8 + which) * 29, 29);
END $$;
CREATE FUNCTION pg_catalog.now() RETURNS timestamptz LANGUAGE sql STABLE RETURN simulated_clock(0);
CREATE FUNCTION pg_catalog.transaction_timestamp() RETURNS timestamptz LANGUAGE sql STABLE RETURN simulated_clock(0);
CREATE FUNCTION pg_catalog.statement_timestamp() RETURNS timestamptz LANGUAGE sql STABLE RETURN simulated_clock(1);
CREATE FUNCTION pg_catalog.clock_timestamp() RETURNS timestamptz LANGUAGE sql RETURN simulated_clock(2);
-- SqlRewriter turns keywords such as CURRENT_TIMESTAMP into calls of these functions.
CREATE FUNCTION pg_catalog.rounded_now(digits int) RETURNS timestamptz LANGUAGE sql STABLE
    RETURN date_bin('1 s'::interval / 10 ^ least(digits, 6), now(), '2000-01-01 00:00+00');
CREATE FUNCTION pg_catalog."current_timestamp"(digits int = 6) RETURNS timestamptz LANGUAGE sql STABLE
    RETURN rounded_now(digits);
CREATE FUNCTION pg_catalog."localtimestamp"(digits int = 6) RETURNS timestamp LANGUAGE sql STABLE
    RETURN rounded_now(digits)::timestamp;
CREATE FUNCTION pg_catalog."current_time"(digits int = 6) RETURNS timetz LANGUAGE sql STABLE
    RETURN rounded_now(digits)::timetz;
CREATE FUNCTION pg_catalog."localtime"(digits int = 6) RETURNS time LANGUAGE sql STABLE
    RETURN rounded_now(digits)::time;
CREATE FUNCTION pg_catalog."current_date"() RETURNS date LANGUAGE sql STABLE RETURN now()::date;
-- Each session gets a seed for random().
CREATE FUNCTION pg_catalog.gen_random_uuid() RETURNS uuid LANGUAGE sql
    RETURN overlay(overlay(md5(random()::text || random()::text) PLACING '4' FROM 13)
        PLACING to_hex(8 + floor(random() * 4)::int) FROM 17)::uuid;
CREATE FUNCTION pg_catalog.uuid_generate_v4() RETURNS uuid LANGUAGE sql RETURN gen_random_uuid();
CREATE FUNCTION pg_catalog.pg_sleep(float8) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    RAISE feature_not_supported USING MESSAGE = 'The simulator does not support pg_sleep. Wait in the program instead.';
END $$;
