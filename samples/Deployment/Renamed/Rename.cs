using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;

namespace Samples;

[DbContext(typeof(Accounts))]
[Migration("20260201000000_Rename")]
internal sealed class Rename : Migration
{
    protected override void Up(MigrationBuilder migrationBuilder)
    {
        migrationBuilder.RenameColumn("Name", "Users", newName: "FullName");
    }
}
