using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;

namespace RaftKv.Findings;

/// <summary>A database with two migrations. Each copy of a service applies them when it starts.</summary>
internal sealed class Catalog(string database) : DbContext
{
    public static async Task<int> MigrateAsync(string database)
    {
        await using var catalog = new Catalog(database);
        await catalog.Database.MigrateAsync();
        return 0;
    }

    protected override void OnConfiguring(DbContextOptionsBuilder options) => options.UseNpgsql(database);

    [DbContext(typeof(Catalog))]
    [Migration("20260101000000_CreateItems")]
    internal sealed class CreateItems : Migration
    {
        protected override void Up(MigrationBuilder migration) =>
            migration.CreateTable("items", table => new { id = table.Column<int>() });
    }

    [DbContext(typeof(Catalog))]
    [Migration("20260102000000_AddPrice")]
    internal sealed class AddPrice : Migration
    {
        protected override void Up(MigrationBuilder migration) =>
            migration.AddColumn<int>("price", "items", nullable: true);
    }
}
