using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;

namespace Samples;

[DbContext(typeof(Accounts))]
[Migration("20260101000000_CreateUsers")]
internal sealed class CreateUsers : Migration
{
    protected override void Up(MigrationBuilder migrationBuilder)
    {
        migrationBuilder.CreateTable(
            "Users",
            table => new { Id = table.Column<int>(), Name = table.Column<string>() },
            constraints: table => table.PrimaryKey("PK_Users", user => user.Id));
    }
}
