using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;

namespace Samples;

[DbContext(typeof(Accounts))]
[Migration("20260201000000_Expand")]
internal sealed class Expand : Migration
{
    protected override void Up(MigrationBuilder migrationBuilder)
    {
        migrationBuilder.AddColumn<string>("FullName", "Users", defaultValue: "");
        migrationBuilder.Sql("""
            UPDATE "Users" SET "FullName" = "Name";
            CREATE FUNCTION copy_name() RETURNS trigger LANGUAGE plpgsql AS $$
            BEGIN
                IF NEW."Name" IS DISTINCT FROM OLD."Name" THEN
                    NEW."FullName" = NEW."Name";
                ELSE
                    NEW."Name" = NEW."FullName";
                END IF;
                RETURN NEW;
            END $$;
            CREATE TRIGGER copy_name BEFORE INSERT OR UPDATE ON "Users" FOR EACH ROW EXECUTE FUNCTION copy_name();
            """);
    }
}
