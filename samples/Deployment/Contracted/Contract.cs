using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;

namespace Samples;

[DbContext(typeof(Accounts))]
[Migration("20260301000000_Contract")]
internal sealed class Contract : Migration
{
    protected override void Up(MigrationBuilder migrationBuilder)
    {
        migrationBuilder.Sql("DROP FUNCTION copy_name CASCADE");
        migrationBuilder.DropColumn("Name", "Users");
    }
}
