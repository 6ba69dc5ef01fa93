using System.ComponentModel.DataAnnotations;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using static RaftKv.Databases.Sql;

namespace RaftKv.Databases;

/// <summary>EF Core with a migration, values that the server generates, and optimistic concurrency.</summary>
internal sealed class Library : DbContext
{
    public DbSet<Book> Books => Set<Book>();

    public static async Task RunAsync()
    {
        await using var first = new Library();
        await using var second = new Library();
        await first.Database.MigrateAsync();
        var book = first.Books.Add(new Book()).Entity;
        await first.SaveChangesAsync();
        Console.WriteLine($"{book.Id} {book.Added:O} {book.Version}");
        Expect(0.0, Math.Round((book.Added - DateTime.UtcNow).TotalSeconds));
        (await second.Books.SingleAsync()).Loans++;
        await second.SaveChangesAsync();
        book.Loans++;
        await first.SaveChangesAsync().ContinueWith(
            saving => Expect(true, saving.Exception?.InnerException is DbUpdateConcurrencyException),
            TaskScheduler.Default);
    }

    protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) => optionsBuilder
        .UseNpgsql(ConnectionString)
        .ConfigureWarnings(warnings => warnings.Ignore(RelationalEventId.PendingModelChangesWarning));

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.Entity<Book>().Property(book => book.Id).HasDefaultValueSql("gen_random_uuid()");
        modelBuilder.Entity<Book>().Property(book => book.Added).HasDefaultValueSql("CURRENT_TIMESTAMP");
    }

    internal sealed class Book
    {
        public Guid Id { get; set; }
        public DateTime Added { get; set; }
        public int Loans { get; set; }

        [Timestamp]
        public uint Version { get; set; }
    }

    [DbContext(typeof(Library))]
    [Migration("20260101000000_Books")]
    internal sealed class CreateBooks : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.CreateTable(
            "Books",
            table => new
            {
                Id = table.Column<Guid>(defaultValueSql: "gen_random_uuid()"),
                Added = table.Column<DateTime>(defaultValueSql: "CURRENT_TIMESTAMP"),
                Loans = table.Column<int>(),
            },
            constraints: table => table.PrimaryKey("PK_Books", book => book.Id));
    }
}
