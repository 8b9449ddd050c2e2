--
-- PostgreSQL database cluster dump
--

\restrict C9HQAhBg9fxSrpPou6B1Hqa39ifCKL6YEcJ4T8f2aShJMsRrnL6WWLxPd4Gggyr

SET default_transaction_read_only = off;

SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;

--
-- Drop databases (except postgres and template1)
--

DROP DATABASE IF EXISTS app;




--
-- Drop roles
--

DROP ROLE IF EXISTS postgres;


--
-- Roles
--

CREATE ROLE postgres;
ALTER ROLE postgres WITH SUPERUSER INHERIT CREATEROLE CREATEDB LOGIN REPLICATION BYPASSRLS;

--
-- User Configurations
--








\unrestrict C9HQAhBg9fxSrpPou6B1Hqa39ifCKL6YEcJ4T8f2aShJMsRrnL6WWLxPd4Gggyr

--
-- Databases
--

--
-- Database "template1" dump
--

--
-- PostgreSQL database dump
--

\restrict XKEfsLx7BKfS8oAQP8rcACgvceF4NpkwrCdJ4IsG90gDZW6Ja4DaudDoK6TYGGb

-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

UPDATE pg_catalog.pg_database SET datistemplate = false WHERE datname = 'template1';
DROP DATABASE template1;
--
-- Name: template1; Type: DATABASE; Schema: -; Owner: postgres
--

CREATE DATABASE template1 WITH TEMPLATE = template0 ENCODING = 'UTF8' LOCALE_PROVIDER = libc LOCALE = 'C';


ALTER DATABASE template1 OWNER TO postgres;

\unrestrict XKEfsLx7BKfS8oAQP8rcACgvceF4NpkwrCdJ4IsG90gDZW6Ja4DaudDoK6TYGGb
\connect template1
\restrict XKEfsLx7BKfS8oAQP8rcACgvceF4NpkwrCdJ4IsG90gDZW6Ja4DaudDoK6TYGGb

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: DATABASE template1; Type: COMMENT; Schema: -; Owner: postgres
--

COMMENT ON DATABASE template1 IS 'default template for new databases';


--
-- Name: template1; Type: DATABASE PROPERTIES; Schema: -; Owner: postgres
--

ALTER DATABASE template1 IS_TEMPLATE = true;


\unrestrict XKEfsLx7BKfS8oAQP8rcACgvceF4NpkwrCdJ4IsG90gDZW6Ja4DaudDoK6TYGGb
\connect template1
\restrict XKEfsLx7BKfS8oAQP8rcACgvceF4NpkwrCdJ4IsG90gDZW6Ja4DaudDoK6TYGGb

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: DATABASE template1; Type: ACL; Schema: -; Owner: postgres
--

REVOKE CONNECT,TEMPORARY ON DATABASE template1 FROM PUBLIC;
GRANT CONNECT ON DATABASE template1 TO PUBLIC;


--
-- PostgreSQL database dump complete
--

\unrestrict XKEfsLx7BKfS8oAQP8rcACgvceF4NpkwrCdJ4IsG90gDZW6Ja4DaudDoK6TYGGb

--
-- Database "app" dump
--

--
-- PostgreSQL database dump
--

\restrict JdjoCC7FwyJ3lcNtgaHlP7e6OrQ420l1t51Rw6yVIWF09DnvJKWcIvvo7WzSkkP

-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: app; Type: DATABASE; Schema: -; Owner: postgres
--

CREATE DATABASE app WITH TEMPLATE = template0 ENCODING = 'UTF8' LOCALE_PROVIDER = libc LOCALE = 'C';


ALTER DATABASE app OWNER TO postgres;

\unrestrict JdjoCC7FwyJ3lcNtgaHlP7e6OrQ420l1t51Rw6yVIWF09DnvJKWcIvvo7WzSkkP
\connect app
\restrict JdjoCC7FwyJ3lcNtgaHlP7e6OrQ420l1t51Rw6yVIWF09DnvJKWcIvvo7WzSkkP

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: orders; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.orders (
    name text
);


ALTER TABLE public.orders OWNER TO postgres;

--
-- Data for Name: orders; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.orders (name) FROM stdin;
order 1
order 2
order 3
\.


--
-- PostgreSQL database dump complete
--

\unrestrict JdjoCC7FwyJ3lcNtgaHlP7e6OrQ420l1t51Rw6yVIWF09DnvJKWcIvvo7WzSkkP

--
-- Database "postgres" dump
--

--
-- PostgreSQL database dump
--

\restrict 0A2rKa7on9rndLEPOy0g5Axzc2rDsaHCsWBhh8euI9UyzAiVP5dmDaFYaaQwZzF

-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

DROP DATABASE postgres;
--
-- Name: postgres; Type: DATABASE; Schema: -; Owner: postgres
--

CREATE DATABASE postgres WITH TEMPLATE = template0 ENCODING = 'UTF8' LOCALE_PROVIDER = libc LOCALE = 'C';


ALTER DATABASE postgres OWNER TO postgres;

\unrestrict 0A2rKa7on9rndLEPOy0g5Axzc2rDsaHCsWBhh8euI9UyzAiVP5dmDaFYaaQwZzF
\connect postgres
\restrict 0A2rKa7on9rndLEPOy0g5Axzc2rDsaHCsWBhh8euI9UyzAiVP5dmDaFYaaQwZzF

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: DATABASE postgres; Type: COMMENT; Schema: -; Owner: postgres
--

COMMENT ON DATABASE postgres IS 'default administrative connection database';


--
-- PostgreSQL database dump complete
--

\unrestrict 0A2rKa7on9rndLEPOy0g5Axzc2rDsaHCsWBhh8euI9UyzAiVP5dmDaFYaaQwZzF

--
-- PostgreSQL database cluster dump complete
--

